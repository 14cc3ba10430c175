<#
.SYNOPSIS
Creates a checkpoint (snapshot) of a VM. All its disks must be thin.
.EXAMPLE
Checkpoint-ApusVM web 'Before patching 2027-01' -IncludeMemory
#>
function Checkpoint-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Checkpoint')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # The name. The default is the date and time.
        [Parameter(Position = 1)] [Alias('CheckpointName')] [string] $SnapshotName = [datetime]::Now.ToString('yyyyMMdd-HHmmss', [cultureinfo] ''),
        # Also stores the memory of a running VM.
        [switch] $IncludeMemory,
        # The description.
        [string] $Notes,
        # Returns the checkpoint.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Create checkpoint' {
            Invoke-Route 'POST /v1/machines/{name}/snapshots' $item.Identifier -Body @{
                name = $SnapshotName; includesMemory = $IncludeMemory; description = Get-Argument Notes
            } | ConvertTo-Output Checkpoint @{ VMName = $item.Name; VMId = $item.Id } | Where-Object { $PassThru }
        }
    }
}

<#
.SYNOPSIS
Gets the checkpoints of a VM, oldest first.
.EXAMPLE
Get-ApusVM | Get-ApusVMCheckpoint -Name before-*
#>
function Get-ApusVMCheckpoint {
    [CmdletBinding()]
    [OutputType('Apus.Checkpoint')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the checkpoint, or a wildcard. The default is all.
        [Parameter(Position = 1)] [SupportsWildcards()] [string] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName '' { Find-Checkpoint $item $Name }
    }
}

<#
.SYNOPSIS
Reverts a VM to a checkpoint, and discards all later changes to its disks.
.EXAMPLE
Restore-ApusVMCheckpoint web before-update
#>
function Restore-ApusVMCheckpoint {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs, or checkpoints from Get-ApusVMCheckpoint.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'Checkpoint', 'VMSnapshot')] [object[]] $VMName,
        # The name of the checkpoint. Omit it for a checkpoint object.
        [Parameter(Position = 1)] [ValidateNotNullOrEmpty()] [string] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForCheckpoint $PSCmdlet $VMName 'Revert to checkpoint' {
            $null = Invoke-Route 'POST /v1/machines/{name}/snapshots/{snapshot}/revert' $ownerVM.Identifier, $item.Identifier
        }
    }
}

<#
.SYNOPSIS
Deletes checkpoints.
.EXAMPLE
Get-ApusVMCheckpoint web | Where-Object CreationTime -lt (Get-Date).AddDays(-7) | Remove-ApusVMCheckpoint
#>
function Remove-ApusVMCheckpoint {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs, or checkpoints from Get-ApusVMCheckpoint.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'Checkpoint', 'VMSnapshot')] [object[]] $VMName,
        # The name of the checkpoint, or a wildcard. Omit it for a checkpoint object.
        [Parameter(Position = 1)] [SupportsWildcards()] [ValidateNotNullOrEmpty()] [string] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForCheckpoint $PSCmdlet $VMName 'Delete checkpoint' -AllowsWildcards {
            $null = Invoke-Route 'DELETE /v1/machines/{name}/snapshots/{snapshot}' $ownerVM.Identifier, $item.Identifier
        }
    }
}
