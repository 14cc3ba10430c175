<#
.SYNOPSIS
Gets the nodes of the cluster.
.EXAMPLE
Get-ApusNode | Where-Object State -ne Up
#>
function Get-ApusNode {
    [CmdletBinding()]
    [OutputType('Apus.Node')]
    param(
        # The nodes: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet Node $Name
    }
}

<#
.SYNOPSIS
Creates a one-time token with which another node can validate the connected node and add it to a cluster.
.EXAMPLE
$token = New-ApusJoinToken -Cluster (Connect-ApusCluster n2 -Credential anna -Fingerprint $fingerprint -NotDefault)
#>
function New-ApusJoinToken {
    [CmdletBinding(SupportsShouldProcess, PositionalBinding = $false)]
    param(
        # How long the token is valid, from one minute to one day.
        [timespan] $Lifetime = '01:00:00',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target 'node' -Action 'Create join token' {
            $tokenReply = Invoke-Route 'POST /v1/membership/token' -Body @{ lifetimeSeconds = [long] $Lifetime.TotalSeconds }
            ConvertTo-SecureString $tokenReply.token -AsPlainText -Force
        }
    }
}

<#
.SYNOPSIS
Adds a standalone node to the cluster.
.EXAMPLE
Add-ApusNode $token -Validation (Test-ApusCluster -JoinToken $token)
#>
function Add-ApusNode {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The token from New-ApusJoinToken on the new node.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [securestring] $JoinToken,
        # The result of Test-ApusCluster, for the event log.
        [PSTypeName('Apus.Validation')] $Validation,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target 'node of the join token' -Action 'Add node' {
            $clusterChange = Invoke-Route 'POST /v1/nodes' -Body @{ token = $JoinToken; validation = @{ run = $Validation.Id } }
            Wait-Change $clusterChange
            Update-Connection
        }
    }
}

<#
.SYNOPSIS
Evicts a node from the cluster. The node must respond, and must run no VMs.
.EXAMPLE
Remove-ApusNode n3
#>
function Remove-ApusNode {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The nodes: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Node $Name 'Evict node' -ItemPreview { Show-Loss @{ evictedNodes = @($item.Name) } } {
            $clusterChange = Invoke-Route 'POST /v1/nodes/{name}/evict' $item.Name -Body @{ force = $false }
            Wait-Change $clusterChange
        }
    }
}

<#
.SYNOPSIS
Pauses a node, so that it gets no new VMs.
.EXAMPLE
Suspend-ApusNode n1 -Drain
#>
function Suspend-ApusNode {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Node')]
    param(
        # The nodes: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Also moves all VMs off the node, and waits until it is empty.
        [switch] $Drain,
        # Shuts down the VMs that have host devices, and starts them on other nodes. They cannot migrate.
        [switch] $RestartVM,
        # Returns the node.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Node $Name 'Pause node' {
            Invoke-Idempotent {
                $clusterChange = Invoke-Route 'POST /v1/nodes/{name}/pause' $item.Name -Body @{ drain = $Drain; restartsVMs = $RestartVM }
                Wait-Change $clusterChange
            } { if (-not $Drain -and $item.State -eq 'Paused') { "$($item.Name) is already paused." } }
            if ($PassThru) { Find-Object Node $item }
        }
    }
}

<#
.SYNOPSIS
Resumes a paused node.
.EXAMPLE
Resume-ApusNode n1 -Failback
#>
function Resume-ApusNode {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Node')]
    param(
        # The nodes: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Also moves back the VMs that were drained from the node.
        [switch] $Failback,
        # Returns the node.
        [switch] $PassThru,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet Node $Name 'Resume node' {
            Invoke-Idempotent {
                $clusterChange = Invoke-Route 'POST /v1/nodes/{name}/resume' $item.Name -Body @{ failback = $Failback }
                Wait-Change $clusterChange
            } { if ($item.State -eq 'Up') { "$($item.Name) is not paused." } }
            if ($PassThru) { Find-Object Node $item }
        }
    }
}
