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
        [Parameter(Mandatory, Position = 0, ValueFromPipelineByPropertyName)] [string] $Name,
        # The interface on each host. Without it, the network is local to each node.
        [Alias('NetAdapterName')] [string] $Uplink,
        # The VLAN on the uplink. The default is untagged.
        [Nullable[int]] $VlanId,
        # Prevents the VMs of the network from reaching each other.
        [Alias('IsIsolated')] [switch] $Isolated,
        # The description.
        [string] $Notes,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create network' -Row $_ -PreviewBody { Assert-NewName Network } {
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
        Invoke-ForEach $PSCmdlet Network $Name 'Remove network' -ItemPreview { Assert-Unused $item.VMs } {
            $null = Invoke-Route 'DELETE /v1/cluster/networks/{name}' $item.Name
        }
    }
}
