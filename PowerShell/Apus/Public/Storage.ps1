<#
.SYNOPSIS
Gets the shared disks that the connected node can access.
.EXAMPLE
Get-ApusDisk | Where-Object IsEmpty
#>
function Get-ApusDisk {
    [CmdletBinding()]
    [OutputType('Apus.Disk')]
    param(
        # The disks: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Disk $Name
    }
}

<#
.SYNOPSIS
Gets the volumes that store VMs.
.EXAMPLE
Get-ApusVolume | Where-Object FreeBytes -lt 100GB
#>
function Get-ApusVolume {
    [CmdletBinding()]
    [OutputType('Apus.Volume')]
    param(
        # The volumes: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Volume $Name
    }
}

<#
.SYNOPSIS
Formats an empty shared disk as a volume (Cluster Shared Volume). It rejects a disk that contains data.
.EXAMPLE
Get-ApusDisk | Where-Object Lun -eq 2 | New-ApusVolume csv1
#>
function New-ApusVolume {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Volume')]
    param(
        # The label of the volume.
        [Parameter(Mandatory, Position = 0)] [string] $Name,
        # The disk, or its ID.
        [Parameter(Mandatory, Position = 1, ValueFromPipeline)] [object] $Disk,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        foreach ($found in Invoke-Cmdlet $PSCmdlet -Using $Disk.Cluster { Find-OneObject Disk $Disk }) {
            $request = @{ Using = $found.Cluster; Target = $found.Name; Action = "Format as volume $Name" }
            Invoke-Cmdlet $PSCmdlet @request {
                $null = Invoke-Route 'POST /v1/disks/initialize' -Body @{ disk = $request.Target; label = $Name; force = $false }
                & $script:Kinds.Volume.List | Where-Object Disk -eq $request.Target
            }
        }
    }
}

<#
.SYNOPSIS
Removes an empty volume from the cluster.
.EXAMPLE
Remove-ApusVolume csv2
#>
function Remove-ApusVolume {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The volumes: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Volume $Name 'Remove volume' { $null = Invoke-Route 'POST /v1/disks/remove' -Body @{ volume = $item.Disk } }
    }
}

<#
.SYNOPSIS
Moves the disks of a running or stopped VM to another volume.
.EXAMPLE
Move-ApusVMStorage web csv2
#>
function Move-ApusVMStorage {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # The destination.
        [Parameter(Mandatory, Position = 1)] [object] $Volume,
        # The disks to move. The default is all.
        [ValidateNotNullOrEmpty()] [object[]] $DiskName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Move disks' {
            $null = Invoke-Route 'POST /v1/machines/{name}/move-disks' $item.Name -Body @{
                volume = (Find-OneObject Volume $Volume).Name; disks = Get-NameListArgument DiskName
            }
        }
    }
}

<#
.SYNOPSIS
Adds an empty disk to a VM.
.EXAMPLE
Add-ApusVMHardDiskDrive web data -SizeBytes 200GB
#>
function Add-ApusVMHardDiskDrive {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk, which the guest sees as its serial number.
        [Parameter(Mandatory, Position = 1)] [string] $DiskName,
        # The size.
        [Parameter(Mandatory)] [long] $SizeBytes,
        # Allocates the whole disk. By default, the disk is thin.
        [switch] $Fixed,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName "Add disk $DiskName" {
            Edit-VM $item {
                param($vmDefinition)
                $vmDisk = @{ name = ConvertTo-Name $DiskName; byteCount = (ConvertTo-MiB $SizeBytes) * 1MB; isThin = -not $Fixed }
                Merge-Field $vmDefinition @{ disks = @($vmDefinition.disks) + $vmDisk }
            }
        }
    }
}

<#
.SYNOPSIS
Grows a disk of a VM, or limits its I/O.
.EXAMPLE
Set-ApusVMHardDiskDrive web system -SizeBytes 80GB -MaximumIOPS 500
#>
function Set-ApusVMHardDiskDrive {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the disk.
        [Parameter(Mandatory, Position = 1)] [string] $DiskName,
        # The new size.
        [long] $SizeBytes,
        # The maximum number of reads and writes per second, or 0 for no limit.
        [Nullable[int]] $MaximumIOPS,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName "Change disk $DiskName" {
            Edit-VM $item {
                param($vmDefinition)
                if ($DiskName -notin $vmDefinition.disks.name) {
                    throw (New-Failure 'not-found' "$($item.Name) has no disk $DiskName. Its disks are: $($vmDefinition.disks.name -join ', ')")
                }
                $limit = Get-Argument MaximumIOPS
                if ($limit -eq 0) { $limit = '' }
                $disks = foreach ($vmDisk in $vmDefinition.disks) {
                    if ($vmDisk.name -eq $DiskName) { Merge-Field $vmDisk @{ byteCount = Get-Argument SizeBytes; iopsLimit = $limit } } else { $vmDisk }
                }
                Merge-Field $vmDefinition @{ disks = @($disks) }
            }
        }
    }
}

<#
.SYNOPSIS
Gets the disk images and ISO files of the image library.
.EXAMPLE
Get-ApusImage debian*
#>
function Get-ApusImage {
    [CmdletBinding()]
    [OutputType('Apus.Image')]
    param(
        # The images: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Image $Name
    }
}

<#
.SYNOPSIS
Adds a disk image or an ISO file to the image library.
.EXAMPLE
Add-ApusImage debian-12 https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-amd64.qcow2
#>
function Add-ApusImage {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Image')]
    param(
        # The name of the image.
        [Parameter(Mandatory, Position = 0)] [string] $Name,
        # A URL that the node downloads, or an absolute path on the connected node.
        [Parameter(Mandatory, Position = 1)] [Alias('Uri')] [string] $Path,
        # The volume for the image. The default is the one with the most free space.
        [object] $Volume,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Add image' {
            $volumeName = if ($Volume) { (Find-OneObject Volume $Volume).Name } else { $null }
            Invoke-Route 'POST /v1/images' -Body @{ name = ConvertTo-Name $Name; path = $Path; volume = $volumeName } | ConvertTo-Output Image
        }
    }
}

<#
.SYNOPSIS
Removes an image from the library.
.EXAMPLE
Remove-ApusImage debian-11
#>
function Remove-ApusImage {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The images: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Image $Name 'Remove image' { $null = Invoke-Route 'DELETE /v1/images/{name}' $item.Name }
    }
}
