<#
.SYNOPSIS
Starts a stopped or saved VM, or resumes a paused one.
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-PowerOperation $PSCmdlet $Name 'Start VM' Running, Starting, Migrating {
            $vmStatus = $item.Reply
            if ($vmStatus.isPausedByUser -and $vmStatus.state -eq 'paused') { $null = Invoke-Route 'POST /v1/machines/{name}/resume' $item.Identifier }
            else { $null = Invoke-Route 'POST /v1/machines/{name}/start' $item.Identifier }
        }
    }
}

<#
.SYNOPSIS
Shuts down, powers off or saves a VM.
.EXAMPLE
Stop-ApusVM web -TurnOff
.EXAMPLE
Get-ApusVM -Tag test | Stop-ApusVM -Force -AsJob | Receive-Job -Wait
#>
function Stop-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Powers off the VM without a shutdown of its guest.
        [switch] $TurnOff,
        # Powers off the VM if its guest is paused, or has not shut down after five minutes.
        [switch] $Force,
        # Saves the VM instead, as Save-ApusVM does.
        [switch] $Save,
        # Returns the VM.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $stopAction = if ($Save) { 'Save VM' } elseif ($TurnOff) { 'Power off VM' } else { 'Shut down VM' }
        Invoke-PowerOperation $PSCmdlet $Name $stopAction Stopped, Saved {
            if ($Save -and $TurnOff) { throw (New-Failure 'invalid' 'Specify -Save or -TurnOff, not both.') }
            if ($Save) { $null = Invoke-Route 'POST /v1/machines/{name}/save' $item.Identifier }
            elseif ($Force -and -not $TurnOff) { Stop-VMWithForce $item }
            else { $null = Invoke-Route 'POST /v1/machines/{name}/stop' $item.Identifier -Body @{ force = $TurnOff } }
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
        # Does not ask for confirmation.
        [switch] $Force,
        # Returns the VM.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name "$Type VM" {
            if ($Type -eq 'Reset') { $null = Invoke-Route 'POST /v1/machines/{name}/reset' $item.Identifier }
            else { $null = Invoke-Route 'POST /v1/machines/{name}/restart' $item.Identifier -Body @{ force = $false } }
            Write-PassThru $item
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-PowerOperation $PSCmdlet $Name 'Pause VM' Paused { $null = Invoke-Route 'POST /v1/machines/{name}/pause' $item.Identifier }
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-PowerOperation $PSCmdlet $Name 'Resume VM' Running, Migrating { $null = Invoke-Route 'POST /v1/machines/{name}/resume' $item.Identifier }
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-PowerOperation $PSCmdlet $Name 'Save VM' Saved, Stopped { $null = Invoke-Route 'POST /v1/machines/{name}/save' $item.Identifier }
    }
}

<#
.SYNOPSIS
Deletes the saved memory of a VM, so that its next start boots the guest.
.EXAMPLE
Remove-ApusVMSavedState web
#>
function Remove-ApusVMSavedState {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Delete saved state' { $null = Invoke-Route 'DELETE /v1/machines/{name}/saved-state' $item.Identifier }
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Replace QEMU' {
            $null = Invoke-Route 'POST /v1/machines/{name}/replace-qemu' $item.Identifier
            Write-PassThru $item
        }
    }
}
