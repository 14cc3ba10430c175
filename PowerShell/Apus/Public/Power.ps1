<#
.SYNOPSIS
Starts a stopped or saved VM.
.EXAMPLE
Start-ApusVM web*
#>
function Start-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Start VM' {
            Invoke-Route 'POST /v1/machines/{name}/start' $item.Name | ConvertTo-Output VM | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Shuts down or powers off a VM.
.EXAMPLE
Stop-ApusVM web -TurnOff
#>
function Stop-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Powers off the VM without a shutdown of its guest.
        [switch] $TurnOff,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name ('Shut down VM', 'Power off VM')[$TurnOff.IsPresent] {
            Invoke-Route 'POST /v1/machines/{name}/stop' $item.Name -Body @{ force = $TurnOff } | ConvertTo-Output VM | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Restarts or resets a VM.
.EXAMPLE
Restart-ApusVM web -Type Reset
#>
function Restart-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Reboot shuts down the guest, and applies pending changes. Reset does neither.
        [ValidateSet('Reboot', 'Reset')] [string] $Type = 'Reboot',
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name "$Type VM" {
            if ($Type -eq 'Reset') { $vmStatus = Invoke-Route 'POST /v1/machines/{name}/reset' $item.Name }
            else { $vmStatus = Invoke-Route 'POST /v1/machines/{name}/restart' $item.Name -Body @{ force = $false } }
            if ($PassThru) { $vmStatus | ConvertTo-Output VM }
        }
    }
}

<#
.SYNOPSIS
Pauses a VM.
.EXAMPLE
Suspend-ApusVM web
#>
function Suspend-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Pause VM' {
            Invoke-Route 'POST /v1/machines/{name}/pause' $item.Name | ConvertTo-Output VM | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Resumes a paused or saved VM.
.EXAMPLE
Get-ApusVM | Where-Object State -eq Paused | Resume-ApusVM
#>
function Resume-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Resume VM' {
            Invoke-Route 'POST /v1/machines/{name}/resume' $item.Name | ConvertTo-Output VM | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Saves the memory of a VM to its volume, and stops the VM.
.EXAMPLE
Save-ApusVM web
#>
function Save-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Save VM' {
            Invoke-Route 'POST /v1/machines/{name}/save' $item.Name | ConvertTo-Output VM | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Moves a running VM to a new process of the installed QEMU, without a restart of the guest.
.EXAMPLE
Get-ApusVM | Where-Object IsQemuOutdated | Update-ApusVMProcess
#>
function Update-ApusVMProcess {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Replace QEMU' {
            $null = Invoke-Route 'POST /v1/machines/{name}/replace-qemu' $item.Name
            if ($PassThru) { Invoke-Route 'GET /v1/machines/{name}' $item.Name | ConvertTo-Output VM }
        }
    }
}
