<#
.SYNOPSIS
Gets the paired sites.
.EXAMPLE
Get-ApusSite
#>
function Get-ApusSite {
    [CmdletBinding()]
    [OutputType('Apus.Site')]
    param(
        # The sites: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Site $Name
    }
}

<#
.SYNOPSIS
Gets the replication status of VMs.
.EXAMPLE
Get-ApusVMReplication | Where-Object Health -ne Ok
#>
function Get-ApusVMReplication {
    [CmdletBinding()]
    [OutputType('Apus.Replication')]
    param(
        # The VMs: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [Alias('VM')] [ValidateNotNull()] [object[]] $VMName = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $replications = @{}
        Invoke-ForEach $PSCmdlet VM $VMName '' {
            if (-not $replications[$connection]) { $replications[$connection] = @{ All = Invoke-Route 'GET /v1/replicas' | ConvertTo-Output Replication } }
            $replications[$connection].All | Select-Replication $item
        }
    }
}

<#
.SYNOPSIS
Replicates a VM to a paired site, or changes its replication settings.
.EXAMPLE
Enable-ApusVMReplication web dr -ReplicationFrequencySec 300
#>
function Enable-ApusVMReplication {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Replication')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The site. Omit it to keep the current one.
        [Parameter(Position = 1)] [Alias('ReplicaServerName')] [object] $Site,
        # The time between two replication cycles.
        [Nullable[int]] $ReplicationFrequencySec,
        # How many hours of hourly recovery points to keep. The cmdlet asks before it shortens this time.
        [Nullable[int]] $RecoveryHistory,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Enable replication' {
            if ($null -ne $RecoveryHistory -and -not $Force) {
                foreach ($replicaStatus in Invoke-Route 'GET /v1/replicas') {
                    if ($replicaStatus.name -ne $item.Identifier -or $replicaStatus.settings.keepHours -le $RecoveryHistory) { continue }
                    $question = "Delete the recovery points of $($item.Name) that are older than $RecoveryHistory h?"
                    if (-not $PSCmdlet.ShouldContinue($question, 'Shorten the recovery history')) { return }
                }
            }
            Invoke-Route 'POST /v1/replicas' -Body @{
                selection = @{ names = @($item.Identifier) }; site = ConvertTo-Name $Site
                options = @{ intervalSeconds = Get-Argument ReplicationFrequencySec; keepHours = Get-Argument RecoveryHistory }
            } | ConvertTo-Output Replication | Select-Replication $item
        }
    }
}

<#
.SYNOPSIS
Replicates a VM, and waits for the new recovery point.
.EXAMPLE
Sync-ApusVMReplication web
#>
function Sync-ApusVMReplication {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Replicate VM' { $null = Invoke-Route 'POST /v1/machines/{name}/replicate' $item.Identifier }
    }
}

<#
.SYNOPSIS
Stops the replication of a VM at its primary site. The replica is kept.
.EXAMPLE
Remove-ApusVMReplication web
#>
function Remove-ApusVMReplication {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Stop replication' {
            $null = Invoke-Route 'POST /v1/replicas/remove' -Body @{ selection = @{ names = @($item.Identifier) } }
        }
    }
}

<#
.SYNOPSIS
Takes over a replicated VM from its primary site, or starts a test copy. Run it at the site of the replica.
.EXAMPLE
Start-ApusVMFailover web -AsTest
#>
function Start-ApusVMFailover {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    [OutputType('Apus.Failover')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Starts a copy in an isolated network, and leaves the replication unchanged.
        [switch] $AsTest,
        # Does not ask for confirmation.
        [switch] $Force,
        # The protections that VMs may lose, such as encryption. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName ('Fail over', 'Test failover')[$AsTest.IsPresent] {
            $siteFailoverRequest = @{ vms = @{ names = @($item.Identifier) } }
            if ($AsTest) { Invoke-Route 'POST /v1/site-failover/test' -Body $siteFailoverRequest | Receive-FailoverResult }
            else { Invoke-Route 'POST /v1/site-failover/start' -Body $siteFailoverRequest | Receive-FailoverResult }
        }
    }
}

<#
.SYNOPSIS
Deletes the test copy of a replica.
.EXAMPLE
Stop-ApusVMFailover web
#>
function Stop-ApusVMFailover {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Stop test failover' {
            $null = Invoke-Route 'POST /v1/site-failover/test/stop' -Body @{ vms = @{ names = @($item.Identifier) } } | Receive-FailoverResult
        }
    }
}

<#
.SYNOPSIS
Commits a failover, and deletes the other recovery points of the VM.
.EXAMPLE
Complete-ApusVMFailover web
#>
function Complete-ApusVMFailover {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # Does not ask for confirmation.
        [switch] $Force,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $VMName 'Commit failover' {
            $null = Invoke-Route 'POST /v1/site-failover/commit' -Body @{ vms = @{ names = @($item.Identifier) } } | Receive-FailoverResult
        }
    }
}
