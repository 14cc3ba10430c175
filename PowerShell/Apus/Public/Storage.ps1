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
.EXAMPLE
Get-ApusVolume | Where-Object IsOvercommitted | Get-ApusVM | Sort-Object ProvisionedBytes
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
        [Parameter(Mandatory, Position = 0, ValueFromPipelineByPropertyName)] [string] $Name,
        # The disk, or its ID.
        [Parameter(Mandatory, Position = 1, ValueFromPipeline)] [object] $Disk,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $findDisk = {
            $candidate = Find-Argument Disk
            if ($candidate.Name -eq $Name) { throw (New-Failure 'invalid' 'Specify the label of the volume with -Name.') }
            $candidate
        }
        foreach ($found in Invoke-Cmdlet $PSCmdlet -Using $Disk.Cluster $findDisk) {
            $request = @{ Using = $found.Cluster; Target = $found.Name; Action = "Format as volume $Name" }
            Invoke-Cmdlet $PSCmdlet @request {
                $null = Invoke-Route 'POST /v1/disks/initialize' -Body @{ disk = $request.Target; label = $Name; force = $false }
                $connection.GetState().Remove('volumes')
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
        Invoke-ForEach $PSCmdlet Volume $Name 'Remove volume' -ItemPreview { Assert-Unused $item.VMs } {
            $null = Invoke-Route 'POST /v1/disks/remove' -Body @{ volume = $item.Disk }
        }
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
        [Parameter(Mandatory, Position = 1, ValueFromPipelineByPropertyName)] [object] $Volume,
        # The disks to move. The default is all.
        [ValidateNotNullOrEmpty()] [object[]] $DiskName,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Move disks' -ItemPreview { Get-VolumeArgument } {
            $null = Invoke-Route 'POST /v1/machines/{name}/move-disks' $item.Identifier -Body @{
                volume = Get-VolumeArgument; disks = Get-NameListArgument DiskName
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
        [Parameter(Mandatory, Position = 0, ValueFromPipelineByPropertyName)] [string] $Name,
        # A URL that the node downloads, or an absolute path on the connected node.
        [Parameter(Mandatory, Position = 1, ValueFromPipelineByPropertyName)] [Alias('Uri')] [string] $Path,
        # The volume for the image. The default is the one with the most free space.
        [object] $Volume,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Add image' -Row $_ -PreviewBody { Get-VolumeArgument; Assert-NewName Image } {
            Invoke-Route 'POST /v1/images' -Body @{ name = $Name; path = $Path; volume = Get-VolumeArgument } | ConvertTo-Output Image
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
        Invoke-ForEach $PSCmdlet Image $Name 'Remove image' -ItemPreview { Assert-Unused $item.UsedBy } {
            $null = Invoke-Route 'DELETE /v1/images/{name}' $item.Identifier
        }
    }
}
