<#
.SYNOPSIS
Gets the firewall rule sets, in the order of evaluation.
.EXAMPLE
(Get-ApusRuleSet web).Rules
#>
function Get-ApusRuleSet {
    [CmdletBinding()]
    [OutputType('Apus.RuleSet')]
    param(
        # The rule sets: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet RuleSet $Name
    }
}

<#
.SYNOPSIS
Creates or changes a firewall rule set. Settings that you omit keep their values.
.EXAMPLE
Set-ApusRuleSet web -Tag web -Rule 'in accept tcp port 80,443', 'in accept tcp port 22 from 192.0.2.0/24 # SSH for administrators'
#>
function Set-ApusRuleSet {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.RuleSet')]
    param(
        # The rule set: a name or an object.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object] $Name,
        # All rules, in the order of evaluation. A rule can end with a comment after " # ".
        [Alias('Rules')] [ValidateNotNull()] [string[]] $Rule,
        # The rule set applies to the VMs that have one of these tags.
        [Alias('Tags')] [object[]] $Tag,
        # Adds tags, and keeps the others.
        [object[]] $AddTag,
        # Removes tags, and keeps the others.
        [object[]] $RemoveTag,
        # Rule sets with a lower number are evaluated first. The default is 100.
        [Nullable[int]] $Priority,
        # The description.
        [string] $Notes,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Using $Name.Cluster -Row $Name {
            $setName = ConvertTo-Name $(if ($Name -is [string]) { $Name } else { (Get-Identity RuleSet $Name).Name })
            $previous = [pscustomobject] @{ name = $setName; priority = 100; tags = @(); rules = @() }
            $setRevision = 'none'
            foreach ($ruleSetStatus in Invoke-Route 'GET /v1/cluster/rule-sets') {
                if ($ruleSetStatus.ruleSet.name -ne $setName) { continue }
                $previous = $ruleSetStatus.ruleSet
                $setRevision = $ruleSetStatus.revision
            }
            $firewallRuleSet = $previous
            $firewallRuleSet = Merge-Field $firewallRuleSet @{
                rules = Get-Argument Rule; tags = Get-TagArgument $previous.tags; priority = Get-Argument Priority; description = Get-Argument Notes
            }
            $setAction = ('Change rule set', 'Create rule set')[$setRevision -eq 'none']
            $check = { Show-Loss @{ ruleSets = @($firewallRuleSet) } }
            if (-not (Confirm-Action $setName $setAction (Get-Difference $previous $firewallRuleSet) $check)) { return }
            Invoke-Route 'POST /v1/cluster/rule-sets' -Revision $setRevision -Body $firewallRuleSet |
                ConvertTo-Output RuleSet | Where-Object Name -eq $setName
        }
    }
}

<#
.SYNOPSIS
Removes a firewall rule set. The adapters of its VMs stay filtered.
.EXAMPLE
Remove-ApusRuleSet web -AcceptLoss firewall
#>
function Remove-ApusRuleSet {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The rule sets: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet RuleSet $Name 'Remove rule set' -ItemPreview { Show-Loss @{ removedRuleSets = @($item.Name) } } {
            $null = Invoke-Route 'DELETE /v1/cluster/rule-sets/{name}' $item.Name
        }
    }
}

<#
.SYNOPSIS
Gets the effective firewall rules of VMs, with their counters.
.EXAMPLE
Get-ApusVMFirewall web | Where-Object Packets -gt 0
#>
function Get-ApusVMFirewall {
    [CmdletBinding()]
    [OutputType('Apus.FirewallRule')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName '' {
            $vmFirewallStatus = Invoke-Route 'GET /v1/machines/{name}/firewall' $item.Identifier
            if ($vmFirewallStatus.problem) { Write-CmdletWarning "$($item.Name): $(ConvertTo-CmdletText $vmFirewallStatus.problem)" }
            foreach ($adapterFirewallStatus in $vmFirewallStatus.adapters) {
                $adapterFirewallStatus.counters | ConvertTo-Output FirewallRule @{ VMName = $item.Name; AdapterName = $adapterFirewallStatus.adapter }
            }
        }
    }
}

<#
.SYNOPSIS
Finds the firewall rule that decides a new connection of a VM. No packet is sent.
.EXAMPLE
Test-ApusVMFirewall web -Protocol TCP -Port 22 -Source 192.0.2.7 -Destination 192.0.2.10
#>
function Test-ApusVMFirewall {
    [CmdletBinding()]
    [OutputType('Apus.FirewallTrace')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The direction as seen from the VM. The default is Inbound.
        [ValidateSet('Inbound', 'Outbound')] [string] $Direction = 'Inbound',
        # The protocol. With IPv6 addresses, ICMP means ICMPv6.
        [Parameter(Mandatory)] [ValidateSet('TCP', 'UDP', 'ICMP')] [string] $Protocol,
        # The source IP address.
        [Parameter(Mandatory)] [string] $Source,
        # The destination IP address.
        [Parameter(Mandatory)] [string] $Destination,
        # The destination port, for TCP and UDP.
        [uint16] $Port,
        # The source port, for TCP and UDP.
        [uint16] $SourcePort,
        # The ICMP type. The default is an echo request.
        [byte] $IcmpType,
        # The adapter, if the VM has several.
        [string] $AdapterName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName '' {
            $isIPv6 = $Source.Contains(':')
            $protocolNumber = switch ($Protocol) { TCP { 6 } UDP { 17 } ICMP { if ($isIPv6) { 58 } else { 1 } } }
            $typeNumber = Get-Argument IcmpType
            if ($Protocol -eq 'ICMP' -and $null -eq $typeNumber) { $typeNumber = if ($isIPv6) { 128 } else { 8 } }
            Invoke-Route 'POST /v1/machines/{name}/firewall/trace' $item.Identifier -Body @{
                adapter = Get-Argument AdapterName
                packet = @{
                    direction = if ($Direction -eq 'Inbound') { 'in' } else { 'out' }
                    ipProtocol = $protocolNumber; source = $Source; destination = $Destination
                    port = Get-Argument Port; sourcePort = Get-Argument SourcePort; icmpType = $typeNumber
                }
            } | ConvertTo-Output FirewallTrace @{ VMName = $item.Name }
        }
    }
}
