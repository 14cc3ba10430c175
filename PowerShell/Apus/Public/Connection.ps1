<#
.SYNOPSIS
Connects to a cluster or to a standalone node, and makes it the default connection.
.DESCRIPTION
The module verifies the node's certificate with -CertificateAuthority, with -Fingerprint, or else with the CAs of the operating system.
It then learns the other nodes, and continues on one of them if this node fails.
.EXAMPLE
Connect-ApusCluster n1 -Token (Read-Host -AsSecureString) -CertificateAuthority ./ca-cert.pem
.EXAMPLE
$dr = Connect-ApusCluster dr1 -Credential anna -Fingerprint $fingerprint -NotDefault
#>
function Connect-ApusCluster {
    [CmdletBinding(DefaultParameterSetName = 'Token')]
    [OutputType('Apus.Connection')]
    param(
        # One or more nodes of the cluster, as NAME, NAME:PORT or https://NAME:PORT. The default port is 7061.
        [Parameter(Mandatory, Position = 0)] [Alias('ComputerName')] [string[]] $Server,
        # An API token.
        [Parameter(Mandatory, ParameterSetName = 'Token')] [securestring] $Token,
        # The name and password of a user.
        [Parameter(Mandatory, ParameterSetName = 'Credential')] [pscredential] [Management.Automation.Credential()] $Credential,
        # The code for two-factor authentication.
        [Parameter(ParameterSetName = 'Credential')] [securestring] $OneTimeCode,
        # The path of the cluster's CA certificate, in PEM format.
        [ValidateNotNullOrEmpty()] [string] $CertificateAuthority,
        # The SHA-256 fingerprint of the node's certificate.
        [ValidateNotNullOrEmpty()] [string[]] $Fingerprint,
        # How long a request or a task can run without progress.
        [ValidateRange(1, 86400)] [int] $TimeoutSec = 3600,
        # Keeps the default connection. Pass the new one to other cmdlets with -Cluster.
        [switch] $NotDefault
    )
    process {
        $newConnection = [Apus.Connection]::new()
        Invoke-Cmdlet $PSCmdlet -Using $newConnection -Target "$Server" {
            $connection.NodeUrls = [Apus.Values]::ToList(@(foreach ($address in $Server) { ConvertTo-NodeUrl $address }))
            $connection.Url = $connection.NodeUrls[0]
            $connection.TimeoutSec = $TimeoutSec
            $state = $connection.GetState()
            $state.Trust = New-Trust $CertificateAuthority $Fingerprint
            $state.Channels = [Collections.Concurrent.ConcurrentDictionary[string, object]]::new()
            $state.Sessions = [hashtable]::Synchronized(@{})
            $state.Credential = $Credential
            $state.OneTimeCode = $OneTimeCode
            if ($Token) {
                $tokenText = (ConvertFrom-Secret $Token).Trim()
                if ($tokenText -cnotmatch '^[!-~]+$') { throw (New-Failure 'invalid' 'The API token is empty or contains invalid characters.') }
                $state.Token = ConvertTo-SecureString $tokenText -AsPlainText -Force
            }
            Update-Connection
            if (-not $NotDefault) { $script:DefaultConnection = $connection }
            $connection
        }
    }
}

<#
.SYNOPSIS
Signs out, and forgets the credentials of a connection.
.EXAMPLE
Disconnect-ApusCluster
#>
function Disconnect-ApusCluster {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet {
            $state = $connection.GetState()
            if ($script:DefaultConnection -eq $connection) { $script:DefaultConnection = $null }
            foreach ($nodeUrl in @($state.Sessions.Keys) -ne $null) {
                $reply = Send-NodeRequest $nodeUrl DELETE '/v1/session' (Get-SessionHeader $nodeUrl)
                if ($reply.Problem) { Write-CmdletWarning "Cannot sign out at $($reply.Problem) The session expires within twelve hours." }
            }
            foreach ($channel in $state.Channels.Values) { $channel.Dispose() }
            $state.Clear()
        }
    }
}

<#
.SYNOPSIS
Calls any route of the REST API, and returns its reply.
.DESCRIPTION
The cmdlet waits for a task that the request starts. It returns a stream when the stream ends, so it cannot follow an endless one.
.EXAMPLE
Invoke-ApusApi /v1/cluster/protection
.EXAMPLE
Invoke-ApusApi /v1/cluster/balancing -Method Post -Body @{ isEnabled = $true }
#>
function Invoke-ApusApi {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The path, such as /v1/machines. /openapi.json lists all routes.
        [Parameter(Mandatory, Position = 0)] [ValidatePattern('^/')] [string] $Path,
        # The HTTP method.
        [ValidateSet('Get', 'Post', 'Delete')] [string] $Method = 'Get',
        # The request: a hashtable, an object or JSON text.
        [object] $Body,
        # The revision that the object must have, or none for a new object.
        [string] $Revision,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $confirmation = @{}
        if ($Method -ne 'Get') { $confirmation.Action = $Method.ToUpperInvariant() }
        Invoke-Cmdlet $PSCmdlet -Target $Path @confirmation {
            if ($null -ne $Body -and $Method -eq 'Get') { throw (New-Failure 'invalid' 'A GET request has no body. Add -Method Post.') }
            $json = $Body
            if ($null -ne $Body -and $Body -isnot [string]) { $json = ConvertTo-ApiJson $Body }
            Invoke-Request $Method.ToUpperInvariant() $Path $json $Revision
        }
    }
}
