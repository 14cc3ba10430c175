<#
.SYNOPSIS
Gets VMs. A wildcard does not match templates.
.EXAMPLE
Get-ApusVM web* -Node n1
#>
function Get-ApusVM {
    [CmdletBinding()]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [Alias('VMName')] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # Gets only the VMs on these nodes.
        [ValidateNotNullOrEmpty()] [Alias('ComputerName')] [object[]] $Node,
        # Gets only the VMs that have one of these tags.
        [ValidateNotNullOrEmpty()] [object[]] $Tag,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $owners = @(foreach ($item in Get-Selection $PSCmdlet Node $Node) { $item.Name })
        foreach ($item in Get-Selection $PSCmdlet VM $Name) {
            if ($Node -and $item.Node -notin $owners) { continue }
            if (-not $Tag -or @($item.Tags | Where-Object { $_ -in $Tag })) { $item }
        }
    }
}

<#
.SYNOPSIS
Gets templates. To convert a stopped VM to a template, use Set-ApusVM -IsTemplate $true.
.EXAMPLE
Get-ApusTemplate debian*
#>
function Get-ApusTemplate {
    [CmdletBinding()]
    [OutputType('Apus.VM')]
    param(
        # The names or wildcards. The default is all.
        [Parameter(Position = 0)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Template $Name
    }
}

<#
.SYNOPSIS
Creates a stopped VM, with an empty disk, from an image or from a template.
.EXAMPLE
New-ApusVM web -MemoryStartupBytes 4GB -NewVHDSizeBytes 40GB -Image debian-12 -Network office
.EXAMPLE
New-ApusVM mail -MemoryStartupBytes 8GB -NewVHDSizeBytes 80GB -Definition @{ guest = 'windows'; cdrom = 'windows-server-2025' }
.EXAMPLE
'app1', 'app2' | New-ApusVM -Template debian -SshKey (Get-Content ~/.ssh/id_ed25519.pub) | Start-ApusVM
#>
function New-ApusVM {
    [CmdletBinding(SupportsShouldProcess, DefaultParameterSetName = 'Definition')]
    [OutputType('Apus.VM')]
    param(
        # The name: letters, digits and hyphens. It is converted to lowercase.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [string] $Name,
        # The memory. The default is 1GB, or that of the template.
        [Parameter(Position = 1)] [Alias('MemoryBytes')] [long] $MemoryStartupBytes,
        # The number of vCPUs.
        [int] $ProcessorCount,
        # The size of the first disk. The default is the size of the image or of the template's disk.
        [long] $NewVHDSizeBytes,
        # The cluster network of the first adapter.
        [Alias('SwitchName')] [object] $Network,
        # The host bridge of the first adapter, instead of a network.
        [string] $Bridge,
        # The volume for the disks. The default is the one with the most free space.
        [object] $Volume,
        # The tags.
        [object[]] $Tag,
        # The source of the first disk: an image of the library, or an absolute path on the connected node.
        [Parameter(ParameterSetName = 'Definition')] [object] $Image,
        # Allocates the whole disk. By default, the disk is thin, which checkpoints require.
        [Parameter(ParameterSetName = 'Definition')] [switch] $Fixed,
        # Encrypts the VM. The cluster needs an encryption key.
        [Parameter(ParameterSetName = 'Definition')] [switch] $Encrypted,
        # The firmware: 1 for BIOS, or 2 for UEFI.
        [Parameter(ParameterSetName = 'Definition')] [ValidateSet(1, 2)] [int] $Generation,
        # Further fields of a VM definition. They replace those of the other parameters.
        [Parameter(ParameterSetName = 'Definition')] [hashtable] $Definition = @{},
        # The template to deploy.
        [Parameter(Mandatory, ParameterSetName = 'Template')] [object] $Template,
        # Static addresses for cloud-init, such as 192.0.2.10/24. The default is DHCP.
        [Parameter(ParameterSetName = 'Template')] [string[]] $IPAddress,
        # The default gateways for static addresses.
        [Parameter(ParameterSetName = 'Template')] [string[]] $Gateway,
        # The DNS servers.
        [Parameter(ParameterSetName = 'Template')] [string[]] $DnsServer,
        # Public SSH keys, in addition to those of the template.
        [Parameter(ParameterSetName = 'Template')] [string[]] $SshKey,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create VM' {
            if ($Network -and $Bridge) { throw (New-Failure 'invalid' 'Specify -Network or -Bridge, not both.') }
            $newName = ConvertTo-Name $Name
            $memoryMiB = ConvertTo-MiB (Get-Argument MemoryStartupBytes)
            $diskMiB = ConvertTo-MiB (Get-Argument NewVHDSizeBytes)
            $volumeName = if ($Volume) { (Find-OneObject Volume $Volume).Name } else { $null }
            if ($Template) {
                $attachment = if ($Network) { "network:$(ConvertTo-Name $Network)" } else { Get-Argument Bridge }
                Invoke-Route 'POST /v1/machines/{name}/deploy' (ConvertTo-Name $Template) -Body @{
                    vms = @(@{ name = $newName; addresses = $IPAddress }); gateways = $Gateway; nameservers = $DnsServer; sshKeys = $SshKey
                    memoryMiB = $memoryMiB; vcpus = Get-Argument ProcessorCount; diskByteCount = Get-Argument NewVHDSizeBytes
                    network = $attachment; volume = $volumeName; tags = $Tag
                } | ConvertTo-Output VM
                return
            }

            # The node supplies the defaults of a definition file. Because the UUID is new, the file cannot change an existing VM.
            $vmDocument = @{
                name = $newName; uuid = [guid]::NewGuid(); vnc = $true; vcpus = Get-Argument ProcessorCount; tags = $Tag; volume = $volumeName
                memory = if ($memoryMiB) { "$memoryMiB MiB" } else { '1 GiB' }
                firmware = ($null, 'bios', 'uefi')[$Generation]
                image = if ("$Image".StartsWith('/')) { $Image } else { ConvertTo-Name $Image }
            }
            if ($Encrypted) { $vmDocument.encrypted = $true }
            if ($Image -or $diskMiB) {
                $vmDocument.disks = @(@{ name = 'system'; thin = -not $Fixed; size = if ($diskMiB) { "$diskMiB MiB" } else { $null } })
            }
            if ($Network -or $Bridge) {
                $vmDocument.networks = @(@{ name = 'lan'; network = ConvertTo-Name $Network; bridge = Get-Argument Bridge })
            }
            foreach ($field in $Definition.GetEnumerator()) {
                if ($field.Key -in 'name', 'uuid', 'kind') { throw (New-Failure 'invalid' "-Definition cannot contain $($field.Key).") }
                $vmDocument[$field.Key] = $field.Value
            }
            $applyReport = Invoke-Route 'POST /v1/apply' -Body @{ files = @(@{ name = $newName; text = ConvertTo-ApiJson $vmDocument }) }
            foreach ($applyStep in $applyReport.steps) {
                if ($applyStep.outcome -eq 'failed') { throw (New-Failure 'failed' $applyStep.error) }
            }
            foreach ($notice in $applyReport.notices) { Write-Warning $notice }
            Find-Object VM $newName
        }
    }
}

<#
.SYNOPSIS
Changes the settings and the high availability policy of a VM. Some changes take effect at its next start.
.EXAMPLE
Set-ApusVM web -MemoryStartupBytes 8GB -ProcessorCount 4
.EXAMPLE
Get-ApusVM dc* | Set-ApusVM -Priority High -AntiAffinityClassName domain-controllers
#>
function Set-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # The new name. The VM must be stopped.
        [ValidateNotNullOrEmpty()] [string] $NewVMName,
        # The memory.
        [Alias('MemoryBytes')] [long] $MemoryStartupBytes,
        # The minimum for dynamic memory. Use 0 for a fixed size.
        [Nullable[long]] $MemoryMinimumBytes,
        # Which VMs with dynamic memory keep their memory when a node lacks it.
        [ValidateSet('High', 'Normal', 'Low')] [string] $MemoryPriority,
        # The device mappings for PCI passthrough. Repeat a name for another device. Use @() to remove all.
        [object[]] $PciDevice,
        # The device mappings for USB passthrough. Use @() to remove all.
        [object[]] $UsbDevice,
        # The number of vCPUs.
        [int] $ProcessorCount,
        # The description.
        [string] $Notes,
        # Replaces the tags.
        [object[]] $Tag,
        # Converts a stopped VM to a template, or a template to a VM.
        [bool] $IsTemplate,
        # The start order after a failover, and the share of CPU time.
        [ValidateSet('High', 'Normal', 'Low')] [string] $Priority,
        # The preferred nodes, in order. Use @() for none.
        [object[]] $PreferredOwner,
        # The only nodes that can run the VM. Use @() for all.
        [object[]] $PossibleOwner,
        # A group whose VMs run on different nodes. Use '' for none.
        [AllowEmptyString()] [object] $AntiAffinityClassName,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $preview = { if ($null -ne $Tag) { Show-Loss @{ tags = @{ $item.Name = Get-NameListArgument Tag } } } }
        Invoke-ForEach $PSCmdlet VM $Name 'Change VM' -ItemPreview $preview {
            Edit-VM $item -PassThru:$PassThru {
                param($vmDefinition)
                Merge-Field $vmDefinition @{
                    name = ConvertTo-Name $NewVMName; memoryMiB = ConvertTo-MiB (Get-Argument MemoryStartupBytes); tags = Get-NameListArgument Tag
                    vcpus = Get-Argument ProcessorCount; description = Get-Argument Notes; isTemplate = Get-Argument IsTemplate
                    minMemoryMiB = if ((Get-Argument MemoryMinimumBytes) -eq 0) { '' } else { ConvertTo-MiB (Get-Argument MemoryMinimumBytes) }
                    memoryPriority = if ($MemoryPriority -eq 'Normal') { '' } else { ConvertTo-Name $MemoryPriority }
                    pciDevices = if ($PciDevice) { ConvertTo-NameList $PciDevice } elseif ($null -ne $PciDevice) { '' } else { $null }
                    usbDevices = if ($UsbDevice) { ConvertTo-NameList $UsbDevice } elseif ($null -ne $UsbDevice) { '' } else { $null }
                }
            } {
                param($machinePolicy)
                Merge-Field $machinePolicy @{
                    priority = ConvertTo-Name $Priority; apart = Get-Argument AntiAffinityClassName
                    preferredOwners = Get-NameListArgument PreferredOwner; possibleOwners = Get-NameListArgument PossibleOwner
                }
            }
        }
    }
}

<#
.SYNOPSIS
Deletes a stopped VM. Its disks are kept for the retention period of the cluster.
.EXAMPLE
Get-ApusVM -Tag test | Remove-ApusVM -WhatIf
#>
function Remove-ApusVM {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Delete VM' { $null = Invoke-Route 'DELETE /v1/machines/{name}' $item.Name }
    }
}

<#
.SYNOPSIS
Migrates a running VM to another node, or moves a stopped or saved VM.
.EXAMPLE
Move-ApusVM web n2 -MigrationType Quick
.EXAMPLE
Get-ApusVM -Node n1 | Move-ApusVM -MigrationType Live
#>
function Move-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # The destination. The default is the best node for the VM.
        [Parameter(Position = 1)] [ValidateNotNullOrEmpty()] [Alias('DestinationHost')] [object] $Node,
        # Live copies the memory while the VM runs. Quick pauses the VM first.
        [ValidateSet('Live', 'Quick')] [string] $MigrationType = 'Live',
        # The longest pause that a live migration can cause, in milliseconds.
        [Nullable[int]] $MaximumDowntimeMs = 300,
        # Returns the VM.
        [switch] $PassThru,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Move VM' {
            $destination = ConvertTo-Name $Node
            if ($item.State -in 'Stopped', 'Saved') {
                $null = Invoke-Route 'POST /v1/machines/{name}/move' $item.Name -Body @{ node = $destination }
            } else {
                if (-not $destination) {
                    $bestNode = Invoke-Route 'GET /v1/machines/{name}/best-node' $item.Name
                    $destination = $bestNode.node
                }
                $migrationStatus = Invoke-Route 'POST /v1/machines/{name}/migration' $item.Name -Body @{
                    vm = $item.Name; destination = $destination; kind = ConvertTo-Name $MigrationType
                    maxBlackoutMilliseconds = $MaximumDowntimeMs; autoConverge = $true; postCopy = $false
                }
                Assert-TaskDone (Wait-Task $migrationStatus.id)
            }
            if ($PassThru) { Find-Object VM $item }
        }
    }
}
