<#
.SYNOPSIS
Gets the disks of VMs.
.EXAMPLE
Get-ApusVM | Get-ApusVMHardDiskDrive | Export-Csv disks.csv
#>
function Get-ApusVMHardDiskDrive {
    [CmdletBinding()]
    [OutputType('Apus.HardDiskDrive')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk, or a wildcard. The default is all.
        [Parameter(Position = 1)] [SupportsWildcards()] [string] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForVMObject $PSCmdlet $VMName { $_.HardDrives | Where-Object Name -like $Name }
    }
}

<#
.SYNOPSIS
Adds an empty disk to a VM, or attaches a detached disk with its data.
.EXAMPLE
Add-ApusVMHardDiskDrive web data -SizeBytes 200GB
#>
function Add-ApusVMHardDiskDrive {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk, which the guest sees as its serial number.
        [Parameter(Mandatory, Position = 1, ValueFromPipelineByPropertyName)] [string] $DiskName,
        # The size. Omit it for a detached disk.
        [long] $SizeBytes,
        # Allocates the whole disk. By default, the disk is thin.
        [switch] $Fixed,
        # The bus. The default is that of the first disk, for which the guest has a driver.
        [ValidateSet('virtio', 'virtio-scsi', 'sata', 'pvscsi', 'ide')] [string] $Bus,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Add disk' {
            param($vmDefinition)
            $sizeMiB = Get-MiBArgument SizeBytes
            Assert-NewDevice $vmDefinition.disks disk DiskName $DiskName
            $vmDisk = $vmStatus.machine.detached | Where-Object name -eq $DiskName
            if (-not $vmDisk) {
                if (-not $sizeMiB) { throw (New-Failure 'invalid' "$($item.Name) has no detached disk $DiskName. For a new disk, specify -SizeBytes.") }
                $vmDisk = @{ name = ConvertTo-Name $DiskName; isThin = -not $Fixed }
            } elseif ($sizeMiB) {
                Write-CmdletWarning "$($item.Name) has a detached disk $DiskName, which keeps its data."
            }
            $added = Merge-Field $vmDisk @{
                byteCount = if ($sizeMiB) { $sizeMiB * 1MB } else { $null }
                bus = if ($Bus) { ConvertTo-Name $Bus } else { @($vmDefinition.disks)[0].bus }
            }
            Merge-Field $vmDefinition @{ disks = @($vmDefinition.disks) + $added }
        }
    }
}

<#
.SYNOPSIS
Grows a disk of a VM, limits its I/O, or changes its bus.
.EXAMPLE
Set-ApusVMHardDiskDrive web system -SizeBytes 80GB -MaximumIOPS 500
#>
function Set-ApusVMHardDiskDrive {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. It also accepts disks from Get-ApusVMHardDiskDrive.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk. You can omit it if the VM has only one.
        [Parameter(Position = 1)] [Alias('Name')] [ValidateNotNullOrEmpty()] [string] $DiskName,
        # The new size.
        [long] $SizeBytes,
        # The maximum number of reads and writes per second, or 0 for no limit.
        [Nullable[int]] $MaximumIOPS,
        # The bus. The guest needs a driver for it.
        [ValidateSet('virtio', 'virtio-scsi', 'sata', 'pvscsi', 'ide')] [string] $Bus,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Change disk' {
            param($vmDefinition)
            $vmDisk = Find-Device $vmDefinition.disks disk DiskName (Get-PartName DiskName HardDiskDrive $selector)
            $sizeMiB = Get-MiBArgument SizeBytes
            $changed = Merge-Field $vmDisk @{
                byteCount = if ($sizeMiB) { $sizeMiB * 1MB } else { $null }; iopsLimit = if ($MaximumIOPS -eq 0) { '' } else { $MaximumIOPS }
                bus = if ($Bus -eq 'virtio') { '' } else { ConvertTo-Name $Bus }
            }
            Merge-Field $vmDefinition @{ disks = Update-Element $vmDefinition.disks $vmDisk $changed }
        }
    }
}

<#
.SYNOPSIS
Detaches a disk from a VM. The disk keeps its data and its space, unless you delete it.
.EXAMPLE
Remove-ApusVMHardDiskDrive web data
.EXAMPLE
Get-ApusVMHardDiskDrive web scratch | Remove-ApusVMHardDiskDrive -Delete
#>
function Remove-ApusVMHardDiskDrive {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects. It also accepts disks from Get-ApusVMHardDiskDrive.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk. Omit it for a disk object.
        [Parameter(Position = 1)] [Alias('Name')] [ValidateNotNullOrEmpty()] [string] $DiskName,
        # Also deletes the data permanently, after a confirmation. The disk can be detached already.
        [switch] $Delete,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $detach = {
            param($vmDefinition)
            $vmDisk = Find-Device $vmDefinition.disks disk DiskName (Get-PartName DiskName HardDiskDrive $selector) -NeedsName
            Merge-Field $vmDefinition @{ disks = Update-Element $vmDefinition.disks $vmDisk; boot = Get-BootOrderWithout $vmDefinition $vmDisk.name }
        }
        if (-not $Delete) { return Edit-VM $PSCmdlet $VMName 'Detach disk' $detach }
        Invoke-ForEach $PSCmdlet VM $VMName '' {
            $vmStatus = Get-CurrentStatus $item
            $allDisks = [Apus.Values]::ToList(@($vmStatus.machine.definition.disks) + $vmStatus.machine.detached)
            $deleted = (Find-Device $allDisks disk DiskName (Get-PartName DiskName HardDiskDrive $selector) -NeedsName).name
            $isAttached = $deleted -in (Get-LatestDefinition $vmStatus).disks.name
            $changeMachineRequest = if ($isAttached) { New-ChangeRequest $vmStatus $detach }
            $check = { if ($isAttached) { Test-ChangeRequest $item $changeMachineRequest } }
            if (-not (Confirm-Action $item.Name "Delete disk $deleted" -Check $check)) { return }
            $question = "Permanently delete the data of disk $deleted of $($item.Name)?"
            if (-not $Force -and -not $PSCmdlet.ShouldContinue($question, 'Delete disk')) { return }
            if ($isAttached) { $vmStatus = Invoke-Route 'POST /v1/machines/{name}/definition' $item.Identifier -Body $changeMachineRequest }
            if ($deleted -in $vmStatus.machine.definition.disks.name) {
                throw (New-Failure 'refused' "Disk $deleted was not deleted, because $($item.Name) still uses it. Stop the VM, and try again.")
            }
            $null = Invoke-Route 'DELETE /v1/machines/{name}/disks/{disk}' $item.Identifier, $deleted
        }
    }
}
