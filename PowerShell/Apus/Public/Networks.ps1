<#
.SYNOPSIS
Gets the VM networks of the cluster.
.EXAMPLE
Get-ApusNetwork
#>
function Get-ApusNetwork {
    [CmdletBinding()]
    [OutputType('Apus.Network')]
    param(
        # The networks: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Network $Name
    }
}

<#
.SYNOPSIS
Creates a VM network on all nodes.
.EXAMPLE
New-ApusNetwork office -Uplink bond0 -VlanId 20
#>
function New-ApusNetwork {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Network')]
    param(
        # The name of the network.
        [Parameter(Mandatory, Position = 0)] [string] $Name,
        # The interface on each host. Without it, the network is local to each node.
        [Alias('NetAdapterName')] [string] $Uplink,
        # The VLAN on the uplink. The default is untagged.
        [Nullable[int]] $VlanId,
        # Prevents the VMs of the network from reaching each other.
        [switch] $Isolated,
        # The description.
        [string] $Notes,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create network' {
            Invoke-Route 'POST /v1/cluster/networks' -Revision none -Body @{
                name = ConvertTo-Name $Name; uplink = Get-Argument Uplink; vlan = Get-Argument VlanId; isIsolated = Get-Argument Isolated
                note = Get-Argument Notes
            } | ConvertTo-Output Network | Where-Object Name -eq $Name
        }
    }
}

<#
.SYNOPSIS
Removes a network that no VM uses.
.EXAMPLE
Remove-ApusNetwork office
#>
function Remove-ApusNetwork {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The networks: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Network $Name 'Remove network' { $null = Invoke-Route 'DELETE /v1/cluster/networks/{name}' $item.Name }
    }
}

<#
.SYNOPSIS
Connects an adapter of a VM to a network.
.EXAMPLE
Connect-ApusVMNetworkAdapter web office
#>
function Connect-ApusVMNetworkAdapter {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The network.
        [Parameter(Mandatory, Position = 1)] [Alias('SwitchName')] [object] $Network,
        # The name of the adapter.
        [string] $AdapterName = 'lan',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName "Connect adapter $AdapterName" {
            Edit-VM $item {
                param($vmDefinition)
                if ($AdapterName -notin $vmDefinition.interfaces.name) {
                    $adapterNames = $vmDefinition.interfaces.name -join ', '
                    throw (New-Failure 'not-found' "$($item.Name) has no adapter $AdapterName. Its adapters are: $adapterNames")
                }
                $adapters = foreach ($vmInterface in $vmDefinition.interfaces) {
                    if ($vmInterface.name -ne $AdapterName) { $vmInterface; continue }
                    $changed = Merge-Field $vmInterface @{ network = ConvertTo-Name $Network }
                    $changed['bridge'] = ''
                    $changed
                }
                Merge-Field $vmDefinition @{ interfaces = @($adapters) }
            }
        }
    }
}
