<#
.SYNOPSIS
Gets the generation, Secure Boot, the TPM and the boot order of VMs.
.EXAMPLE
Get-ApusVM | Get-ApusVMFirmware | Where-Object SecureBoot -eq Off
#>
function Get-ApusVMFirmware {
    [CmdletBinding()]
    [OutputType('Apus.Firmware')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForVMObject $PSCmdlet $VMName { $_ | ConvertTo-Output Firmware }
    }
}

<#
.SYNOPSIS
Changes Secure Boot, the boot order or the generation of a VM. A running VM gets the change at its next start.
.DESCRIPTION
After a change, BitLocker can ask for its recovery key.
.EXAMPLE
Set-ApusVMFirmware web -EnableSecureBoot Off
.EXAMPLE
Set-ApusVMFirmware web -FirstBootDevice (Get-ApusVMDvdDrive web)
#>
function Set-ApusVMFirmware {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Whether the firmware boots only signed boot loaders. This requires generation 2.
        [Alias('SecureBoot')] [ValidateSet('On', 'Off')] [string] $EnableSecureBoot,
        # The boot devices in order: device objects, names of disks, cdrom, or network.ADAPTER. Use @() for the default order.
        [object[]] $BootOrder,
        # The device to move to the beginning of the boot order.
        [object] $FirstBootDevice,
        # The firmware: 1 for BIOS, which also removes Secure Boot and the TPM, or 2 for UEFI. An installed guest usually boots with only one.
        [ValidateSet(1, 2)] [int] $Generation,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Change firmware' {
            param($vmDefinition)
            $changed = Merge-Field $vmDefinition @{ boot = Get-BootOrderArgument $vmDefinition.boot }
            if ($Generation -eq 1) { $changed = Merge-Field $changed @{ firmware = @{ bios = @{} }; secureBoot = ''; secureBootKeys = ''; tpm = '' } }
            if ($Generation -eq 2) { $changed.firmware = @{ uefi = @{} } }
            if ($EnableSecureBoot -eq 'On') { $changed.secureBoot = $true }
            if ($EnableSecureBoot -eq 'Off') { $changed = Merge-Field $changed @{ secureBoot = $false; secureBootKeys = '' } }
            $changed
        }
    }
}

<#
.SYNOPSIS
Adds a TPM 2.0 to a generation 2 VM. A running VM gets it at its next start.
.EXAMPLE
Enable-ApusVMTPM WIN11-PC01
#>
function Enable-ApusVMTPM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Enable TPM' { param($vmDefinition) Merge-Field $vmDefinition @{ tpm = $true } }
    }
}

<#
.SYNOPSIS
Removes the TPM of a VM. Its state is kept for Enable-ApusVMTPM, but BitLocker needs its recovery key meanwhile.
.EXAMPLE
Disable-ApusVMTPM WIN11-PC01
#>
function Disable-ApusVMTPM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Disable TPM' { param($vmDefinition) Merge-Field $vmDefinition @{ tpm = $false } }
    }
}
