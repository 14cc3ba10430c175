<#
.SYNOPSIS
Gets the DVD drives of VMs.
.EXAMPLE
Get-ApusVM | Get-ApusVMDvdDrive | Where-Object Path
#>
function Get-ApusVMDvdDrive {
    [CmdletBinding()]
    [OutputType('Apus.DvdDrive')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForVMObject $PSCmdlet $VMName { $_.DvdDrives }
    }
}

<#
.SYNOPSIS
Adds a DVD drive to a VM. A running VM gets it at its next start.
.EXAMPLE
Add-ApusVMDvdDrive web -Path debian-12
#>
function Add-ApusVMDvdDrive {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The ISO image, from the image library. The default is an empty drive.
        [Parameter(Position = 1)] [Alias('Image')] [object] $Path,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Add DVD drive' {
            param($vmDefinition)
            Merge-Field $vmDefinition @{ cdroms = [Apus.Values]::ToList($vmDefinition.cdroms) + (New-DvdDrive) }
        }
    }
}

<#
.SYNOPSIS
Inserts an ISO image into a DVD drive, or ejects it. This also works while the VM runs.
.EXAMPLE
Set-ApusVMDvdDrive web -Path debian-12
.EXAMPLE
Get-ApusVM | Get-ApusVMDvdDrive | Set-ApusVMDvdDrive -Path $null
#>
function Set-ApusVMDvdDrive {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. It also accepts drives from Get-ApusVMDvdDrive.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The ISO image, from the image library. Use $null to eject the image.
        [Parameter(Position = 1)] [Alias('Image')] [AllowNull()] [AllowEmptyString()] [object] $Path,
        # The number of the drive, from 0. You can omit it if the VM has only one.
        [Alias('ControllerLocation')] [ValidateRange(0, 99)] [int] $Number,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Change DVD drive' {
            param($vmDefinition)
            if (-not $Cmdlet.MyInvocation.BoundParameters.ContainsKey('Path')) {
                throw (New-Failure 'invalid' 'Specify the image with -Path, or use -Path $null to eject it.')
            }
            Merge-Field $vmDefinition @{ cdroms = Update-Element $vmDefinition.cdroms (Find-DvdDrive $vmDefinition $selector) (New-DvdDrive) }
        }
    }
}

<#
.SYNOPSIS
Removes a DVD drive from a VM. A running VM keeps it until its next start.
.EXAMPLE
Get-ApusVMDvdDrive web | Remove-ApusVMDvdDrive
#>
function Remove-ApusVMDvdDrive {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. It also accepts drives from Get-ApusVMDvdDrive.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The number of the drive, from 0. You can omit it if the VM has only one.
        [Alias('ControllerLocation')] [ValidateRange(0, 99)] [int] $Number,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Remove DVD drive' {
            param($vmDefinition)
            $remaining = Update-Element $vmDefinition.cdroms (Find-DvdDrive $vmDefinition $selector)
            if ($remaining.Count) { Merge-Field $vmDefinition @{ cdroms = $remaining } }
            else { Merge-Field $vmDefinition @{ cdroms = ''; boot = Get-BootOrderWithout $vmDefinition cdrom } }
        }
    }
}
