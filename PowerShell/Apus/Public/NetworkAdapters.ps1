<#
.SYNOPSIS
Gets the network adapters of VMs, with the IP addresses that their guests report.
.EXAMPLE
Get-ApusVM | Get-ApusVMNetworkAdapter
#>
function Get-ApusVMNetworkAdapter {
    [CmdletBinding()]
    [OutputType('Apus.NetworkAdapter')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the adapter, or a wildcard. The default is all.
        [Parameter(Position = 1)] [SupportsWildcards()] [string] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForVMObject $PSCmdlet $VMName { $_.NetworkAdapters | Where-Object Name -like $Name }
    }
}

<#
.SYNOPSIS
Adds a network adapter to a VM.
.EXAMPLE
Add-ApusVMNetworkAdapter web -SwitchName backup -Name backup
#>
function Add-ApusVMNetworkAdapter {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The cluster network.
        [Parameter(Position = 1)] [Alias('SwitchName')] [object] $Network,
        # The host bridge, instead of a network.
        [ValidateNotNullOrEmpty()] [string] $Bridge,
        # The name of the adapter. The default is the first free one of lan, lan2, lan3 and so on.
        [Alias('Name')] [ValidateNotNullOrEmpty()] [string] $AdapterName,
        # The MAC address, such as 00155D0A0B0C or 00:15:5d:0a:0b:0c. The default is a random one.
        [ValidatePattern('^([0-9a-f]{2}[:-]?){5}[0-9a-f]{2}$')] [string] $StaticMacAddress,
        # The model. The default is that of the first adapter, for which the guest has a driver.
        [ValidateSet('virtio', 'e1000e', 'vmxnet3', 'e1000')] [string] $Model,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Add adapter' {
            param($vmDefinition)
            $newName = ConvertTo-Name (Get-PartName AdapterName NetworkAdapter $selector)
            if (-not $newName) {
                $newName = @('lan') + (2..99 -replace '^', 'lan') | Where-Object { $_ -notin $vmDefinition.interfaces.name } | Select-Object -First 1
            }
            Assert-NewDevice $vmDefinition.interfaces adapter AdapterName $newName
            $digits = if ($StaticMacAddress) { $StaticMacAddress -replace '[:-]' } else { '5254' + [guid]::NewGuid().ToString('N').Substring(0, 8) }
            $vmInterface = @{
                name = $newName; mac = $digits.ToLowerInvariant() -replace '..(?!$)', '$0:'
                model = if ($Model) { ConvertTo-Name $Model } else { @($vmDefinition.interfaces)[0].model }
            }
            Merge-Field $vmDefinition @{ interfaces = @($vmDefinition.interfaces) + (Connect-Adapter $vmInterface) }
        }
    }
}

<#
.SYNOPSIS
Connects an adapter of a VM to a network or a bridge.
.EXAMPLE
Connect-ApusVMNetworkAdapter web office
#>
function Connect-ApusVMNetworkAdapter {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. It also accepts adapters from Get-ApusVMNetworkAdapter.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The cluster network.
        [Parameter(Position = 1)] [Alias('SwitchName')] [object] $Network,
        # The host bridge, instead of a network.
        [ValidateNotNullOrEmpty()] [string] $Bridge,
        # The name of the adapter. The default is lan, or the only adapter.
        [Alias('Name')] [ValidateNotNullOrEmpty()] [string] $AdapterName,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Connect adapter' {
            param($vmDefinition)
            $wantedName = Get-PartName AdapterName NetworkAdapter $selector
            if (-not $wantedName -and 'lan' -in $vmDefinition.interfaces.name) { $wantedName = 'lan' }
            $vmInterface = Find-Device $vmDefinition.interfaces adapter AdapterName $wantedName
            Merge-Field $vmDefinition @{ interfaces = Update-Element $vmDefinition.interfaces $vmInterface (Connect-Adapter $vmInterface) }
        }
    }
}

<#
.SYNOPSIS
Removes a network adapter from a VM, with its MAC address and its own firewall rules.
.EXAMPLE
Remove-ApusVMNetworkAdapter web -Name backup
#>
function Remove-ApusVMNetworkAdapter {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # The VMs: names, wildcards or objects. It also accepts adapters from Get-ApusVMNetworkAdapter.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The name of the adapter. Omit it for an adapter object.
        [Parameter(Position = 1)] [Alias('Name')] [ValidateNotNullOrEmpty()] [string] $AdapterName,
        # Returns the VM.
        [switch] $PassThru,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Edit-VM $PSCmdlet $VMName 'Remove adapter' {
            param($vmDefinition)
            $vmInterface = Find-Device $vmDefinition.interfaces adapter AdapterName (Get-PartName AdapterName NetworkAdapter $selector) -NeedsName
            Merge-Field $vmDefinition @{
                interfaces = Update-Element $vmDefinition.interfaces $vmInterface; boot = Get-BootOrderWithout $vmDefinition "network.$($vmInterface.name)"
            }
        }
    }
}
