<#
.SYNOPSIS
Gets VMs. A wildcard does not match templates.
.EXAMPLE
Get-ApusVM web* -Node n1
.EXAMPLE
Get-ApusNode n1 | Get-ApusVM | Where-Object State -eq Off
.EXAMPLE
Get-ApusVM | Export-Csv inventory.csv
#>
function Get-ApusVM {
    [CmdletBinding()]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. The default is all. A node, a volume, a network, a rule set or a backup plan selects its VMs.
        [Parameter(Position = 0, ValueFromPipeline)] [Alias('VMName')] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # Gets only the VMs on these nodes.
        [ValidateNotNullOrEmpty()] [Alias('ComputerName')] [object[]] $Node,
        # Gets only the VMs that have one of these tags.
        [ValidateNotNullOrEmpty()] [object[]] $Tag,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $owners = @(if ($Node) { (Get-Selection $PSCmdlet Node $Node).Name })
        foreach ($selector in $Name) {
            Invoke-Cmdlet $PSCmdlet -Using $selector.Cluster {
                $statuses = foreach ($reference in Find-VMOrMembers $selector) {
                    $vmStatus = $reference.Reply
                    if ($Node -and $vmStatus.owner -notin $owners) { continue }
                    if (-not $Tag -or @($vmStatus.machine.definition.tags | Where-Object { $_ -in $Tag })) { $vmStatus }
                }
                $statuses | ConvertTo-Output VM
            }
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
        # The templates: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        foreach ($selector in $Name) {
            Invoke-Cmdlet $PSCmdlet -Using $selector.Cluster { (Find-Object Template $selector).Reply | ConvertTo-Output VM }
        }
    }
}

<#
.SYNOPSIS
Creates a stopped VM, with an empty disk, from an image or from a template.
.DESCRIPTION
The columns of piped rows supply the parameters that you omit.
.EXAMPLE
New-ApusVM web -MemoryStartupBytes 4GB -NewVHDSizeBytes 40GB -Image debian-12 -Network office
.EXAMPLE
New-ApusVM MAIL01 -MemoryStartupBytes 8GB -NewVHDSizeBytes 80GB -Image windows-server-2025 -Definition @{ guest = 'windows' }
.EXAMPLE
Import-Csv vms.csv | New-ApusVM -WhatIf
.EXAMPLE
'app1', 'app2' | New-ApusVM -Template debian -SshKey (Get-Content ~/.ssh/id_ed25519.pub) | Start-ApusVM
#>
function New-ApusVM {
    [CmdletBinding(SupportsShouldProcess, DefaultParameterSetName = 'Definition')]
    [OutputType('Apus.VM')]
    param(
        # The name, which keeps its spelling.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline, ValueFromPipelineByPropertyName)] [Alias('VMName')] [string] $Name,
        # The memory. The default is 1GB, or that of the template.
        [Parameter(Position = 1)] [Alias('MemoryBytes', 'MemoryStartup')] [long] $MemoryStartupBytes,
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
        [Alias('Tags')] [object[]] $Tag,
        # An image of the library, or an absolute path on the connected node. It is copied to the first disk. An ISO image goes into a DVD drive.
        [Parameter(ParameterSetName = 'Definition')] [object] $Image,
        # Allocates the whole disk. By default, the disk is thin, which checkpoints require.
        [Parameter(ParameterSetName = 'Definition')] [switch] $Fixed,
        # Encrypts the VM. The cluster needs an encryption key.
        [Parameter(ParameterSetName = 'Definition')] [switch] $Encrypted,
        # The firmware: 1 for BIOS, or 2 for UEFI with Secure Boot.
        [Parameter(ParameterSetName = 'Definition')] [ValidateSet(1, 2)] [int] $Generation,
        # Use Off for a generation 2 guest whose boot loader is not signed.
        [Parameter(ParameterSetName = 'Definition')] [ValidateSet('On', 'Off')] [string] $EnableSecureBoot,
        # Adds a TPM 2.0, which requires generation 2.
        [Parameter(ParameterSetName = 'Definition')] [switch] $EnableTPM,
        # The description.
        [Parameter(ParameterSetName = 'Definition')] [string] $Notes,
        # Use $false for a VM that the cluster must not report if no backup plan selects it.
        [Parameter(ParameterSetName = 'Definition')] [bool] $NeedsBackup,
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
        # Does not ask for confirmation.
        [switch] $Force,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $preview = {
            Assert-OneConnection
            if ($Template) { Test-Deployment } else { Send-VMDocument -IsPlan }
            Show-MemoryOutlook
        }
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create VM' -Row $_ -PreviewBody $preview {
            Assert-OneConnection
            $vmStatus = if ($Template) { Send-DeployRequest } else { (Find-Object VM (Send-VMDocument)).Reply }
            Show-StartOutlook $vmStatus.machine.definition
            $vmStatus | ConvertTo-Output VM
        }
    }
}

<#
.SYNOPSIS
Changes the settings and the high availability policy of a VM. Some changes take effect at its next start.
.DESCRIPTION
If you specify no setting, the columns of piped rows supply the settings.
.EXAMPLE
Set-ApusVM web -MemoryStartupBytes 8GB -ProcessorCount 4
.EXAMPLE
Get-ApusVM dc* | Set-ApusVM -Priority High -AntiAffinityClassName domain-controllers
.EXAMPLE
Set-ApusVM db1 -AddTag patched -RemoveTag unpatched
#>
function Set-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # The new name. The VM must be stopped, unless only the spelling changes.
        [ValidateNotNullOrEmpty()] [string] $NewVMName,
        # The memory.
        [Alias('MemoryBytes', 'MemoryStartup')] [long] $MemoryStartupBytes,
        # The minimum for dynamic memory. Use 0 for a fixed size.
        [Alias('MemoryMinimum')] [Nullable[long]] $MemoryMinimumBytes,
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
        # Replaces all tags. Rule sets and backup plans select VMs by their tags.
        [Alias('Tags')] [object[]] $Tag,
        # Adds tags, and keeps the others.
        [object[]] $AddTag,
        # Removes tags, and keeps the others.
        [object[]] $RemoveTag,
        # Use $false for a VM that the cluster must not report if no backup plan selects it.
        [bool] $NeedsBackup,
        # Converts a stopped VM to a template, or a template to a VM.
        [bool] $IsTemplate,
        # The start order after a failover, and the share of CPU time.
        [ValidateSet('High', 'Normal', 'Low')] [string] $Priority,
        # The preferred nodes, in order. Use @() for none.
        [Alias('PreferredOwners')] [object[]] $PreferredOwner,
        # The only nodes that can run the VM. Use @() for all.
        [Alias('PossibleOwners')] [object[]] $PossibleOwner,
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
        Edit-VM $PSCmdlet $Name 'Change VM' {
            param($vmDefinition)
            Merge-Field $vmDefinition @{
                name = Get-Argument NewVMName; displayName = if ($NewVMName) { '' } else { $null }
                memoryMiB = Get-MiBArgument MemoryStartupBytes; tags = Get-TagArgument $vmDefinition.tags
                vcpus = Get-Argument ProcessorCount; description = Get-Argument Notes
                isTemplate = if ((Get-Argument IsTemplate) -eq $false) { '' } else { Get-Argument IsTemplate }
                needsBackup = if ($NeedsBackup) { '' } else { Get-Argument NeedsBackup }
                minMemoryMiB = if ((Get-Argument MemoryMinimumBytes) -eq 0) { '' } else { Get-MiBArgument MemoryMinimumBytes }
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
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $preview = {
            if ((Get-VMState $item) -in 'Running', 'Paused') {
                throw (New-Failure 'refused' "$($item.Name) must be stopped before you can delete it. Use Stop-ApusVM.")
            }
        }
        Invoke-ForEach $PSCmdlet VM $Name 'Delete VM' -ItemPreview $preview { $null = Invoke-Route 'DELETE /v1/machines/{name}' $item.Identifier }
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
        # The bandwidth limit of the memory transfer, in bits per second.
        [long] $MaximumBandwidth,
        # Also sends only the changed parts of each memory page. This needs memory on the source.
        [switch] $Compress,
        # Runs the VM on the destination before all memory has arrived. If a node or their link fails meanwhile, the VM is lost.
        [switch] $PostCopy,
        # Returns the VM.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $preview = {
            if ((Get-VMState $item) -in 'Stopped', 'Saved') { if ($Node) { Find-Argument Node }; return }
            $migrationOrder = New-MigrationRequest $item
            $migrationPlan = Invoke-Route 'POST /v1/machines/{name}/migration-plan' $item.Identifier -Body $migrationOrder
            if ($migrationPlan.refusals) { throw (New-Failure 'refused' ($migrationPlan.refusals -join [Environment]::NewLine)) }
            if ($migrationPlan.willConverge) { Write-Verbose $migrationPlan.summary } else { Write-NodeWarning $migrationPlan.summary }
        }
        Invoke-ForEach $PSCmdlet VM $Name 'Move VM' -ItemPreview $preview {
            if ((Get-VMState $item) -in 'Stopped', 'Saved') {
                $null = Invoke-Route 'POST /v1/machines/{name}/move' $item.Identifier -Body @{ node = ConvertTo-Name $Node }
            } else {
                $migrationOrder = New-MigrationRequest $item
                $migrationStatus = Invoke-Route 'POST /v1/machines/{name}/migration' $item.Identifier -Body $migrationOrder
                Assert-TaskDone (Wait-Task $migrationStatus.id)
            }
            Write-PassThru $item
        }
    }
}
