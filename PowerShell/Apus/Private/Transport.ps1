# Sends requests, signs in, and continues on another node. The functions use the variable $connection of their caller.

# How long a node can take to complete a TLS handshake.
$script:ConnectSeconds = 5

function New-Failure([string] $Code, [string] $Message) { [Apus.ApiException]::new($Code, $Message) }

function ConvertFrom-Secret([securestring] $Secret) { [Net.NetworkCredential]::new('', $Secret).Password }

function ConvertFrom-ApiJson([string] $Json) {
    # PowerShell 7 would convert every string that looks like a date, even the description of a VM.
    $options = @{}
    if ($PSVersionTable.PSVersion -ge [version] '7.5') { $options.DateKind = 'String' }
    # Windows PowerShell writes an array as one object.
    $value = ConvertFrom-Json -InputObject $Json @options
    $value
}

# Returns a copy of a request without its null fields, and with plain values instead of switches and secure strings.
function ConvertTo-RequestValue($Value) {
    if ($Value -is [Collections.IDictionary]) {
        $copy = [ordered] @{}
        foreach ($entry in $Value.GetEnumerator()) {
            if ($null -ne $entry.Value) { $copy[[string] $entry.Key] = ConvertTo-RequestValue $entry.Value }
        }
        return $copy
    }
    if ($Value -is [Collections.IList]) {
        # Windows PowerShell can encode an array that a function has returned as a JSON object.
        $list = [Collections.Generic.List[object]]::new()
        foreach ($element in $Value) { $list.Add((ConvertTo-RequestValue $element)) }
        return , $list
    }
    if ($Value -is [securestring]) { return ConvertFrom-Secret $Value }
    if ($Value -is [switch]) { return $Value.IsPresent }
    if ($Value -is [string]) { return $Value.ToString() }
    $Value
}

function ConvertTo-ApiJson($Value) { ConvertTo-Json -InputObject (ConvertTo-RequestValue $Value) -Depth 32 -Compress }

# Waits in short steps, so that Ctrl-C works. Returns whether the task has completed.
function Wait-Completion([Threading.Tasks.Task] $Pending, [int] $Seconds) {
    $watch = [Diagnostics.Stopwatch]::StartNew()
    while (-not $Pending.IsCompleted -and $watch.Elapsed.TotalSeconds -lt $Seconds) {
        $null = [Threading.Tasks.Task]::WaitAny([Threading.Tasks.Task[]] @($Pending), 200)
    }
    $Pending.IsCompleted
}

# Whether a node still completes TLS handshakes. This tells a slow request from a node that has lost power.
function Test-NodeAlive([string] $NodeUrl) {
    $probe = [Apus.Channel]::new($connection.GetState().Trust)
    try { $null = Wait-Completion $probe.Send('GET', "$NodeUrl/v1/ping", @{}, $null) $script:ConnectSeconds } finally { $probe.Dispose() }
    $probe.HasConnected -or $probe.Rejection
}

# Sends one request to one node. Returns its response, or Problem and whether the node can have received the request.
function Send-NodeRequest([string] $NodeUrl, [string] $Method, [string] $Path, [hashtable] $Headers, [string] $Json) {
    $state = $connection.GetState()
    # Only reads share a channel. On a new channel, a request without a handshake has certainly not been sent.
    $channel = $null
    $isKept = $false
    if ($Method -eq 'GET') { $null = $state.Channels.TryRemove($NodeUrl, [ref] $channel) }
    if (-not $channel) { $channel = [Apus.Channel]::new($state.Trust) }
    Write-Verbose "$Method $NodeUrl$Path"
    $watch = [Diagnostics.Stopwatch]::StartNew()
    $problem = $null
    try {
        $pending = $channel.Send($Method, "$NodeUrl$Path", $Headers, $Json)
        while (-not $problem -and -not (Wait-Completion $pending $script:ConnectSeconds)) {
            if ($watch.Elapsed.TotalSeconds -ge $connection.TimeoutSec) { $problem = "it sent no response in $($connection.TimeoutSec) s" }
            elseif (-not $channel.HasConnected -or -not (Test-NodeAlive $NodeUrl)) { $problem = 'it does not respond' }
        }
        if ($pending.Status -eq 'RanToCompletion') {
            $isKept = $Method -eq 'GET' -and $state.Channels.TryAdd($NodeUrl, $channel)
            $response = $pending.Result
            $cookies = $null
            $null = $response.Headers.TryGetValues('Set-Cookie', [ref] $cookies)
            return @{
                Status = [int] $response.StatusCode; Cookies = $cookies; MediaType = $response.Content.Headers.ContentType.MediaType
                Text = [Text.Encoding]::UTF8.GetString($response.Content.ReadAsByteArrayAsync().Result)
            }
        }
    } finally {
        if (-not $isKept) { $channel.Dispose() }
    }
    if ($channel.Rejection) { $problem = $channel.Rejection }
    if (-not $problem -and $pending.Exception) { $problem = $pending.Exception.GetBaseException().Message.TrimEnd('.') }
    @{ Problem = "${NodeUrl}: $problem."; WasSent = $channel.HasConnected; IsUntrusted = [bool] $channel.Rejection }
}

# Sends a request with the token, or with a session of this node. It signs in if there is no valid session.
function Send-AuthorizedRequest([string] $NodeUrl, [string] $Method, [string] $Path, [hashtable] $Headers, [string] $Json) {
    $state = $connection.GetState()
    if ($state.Token) {
        return Send-NodeRequest $NodeUrl $Method $Path ($Headers + @{ Authorization = "Bearer $(ConvertFrom-Secret $state.Token)" }) $Json
    }
    foreach ($mustSignIn in (-not $state.Sessions[$NodeUrl]), $true) {
        if ($mustSignIn) {
            $signInRequest = @{ user = $state.Credential.UserName; password = $state.Credential.Password; code = $state.OneTimeCode }
            $reply = Send-NodeRequest $NodeUrl POST '/v1/session' @{} (ConvertTo-ApiJson $signInRequest)
            if ($reply.Status -ne 200) { $reply.WasSent = $false; return $reply }
            $consoleSession = ConvertFrom-ApiJson $reply.Text
            $state.OneTimeCode = $null
            $state.Sessions[$NodeUrl] = @{
                Cookie = ConvertTo-SecureString (@($reply.Cookies)[0] -split ';')[0] -AsPlainText -Force
                Token = ConvertTo-SecureString $consoleSession.token -AsPlainText -Force
            }
        }
        $reply = Send-NodeRequest $NodeUrl $Method $Path ($Headers + (Get-SessionHeader $NodeUrl)) $Json
        # A node that responds with 401 has not executed the request.
        if ($reply.Status -ne 401 -or $mustSignIn) { return $reply }
    }
}

function Get-SessionHeader([string] $NodeUrl) {
    $session = $connection.GetState().Sessions[$NodeUrl]
    @{ Cookie = ConvertFrom-Secret $session.Cookie; 'Apus-Session' = ConvertFrom-Secret $session.Token }
}

# The requests that have a body, and yet change nothing.
$script:ReadingPaths = '^/v1/(cluster/events/search|cluster/backups/impact|vm-settings/check|machines/[^/]+/(definition/preview|firewall/trace))$'

# Sends a request to the current node, or else to the others. A request that changes something is sent at most once.
function Send-Request([string] $Method, [string] $Path, [hashtable] $Headers, [string] $Json) {
    if (-not $connection.GetState().Trust) { throw (New-Failure 'signed-out' "The connection to $connection is closed. Run Connect-ApusCluster.") }
    $failures = @()
    $isRead = $Method -eq 'GET' -or ($Method -eq 'POST' -and $Path -cmatch $script:ReadingPaths)
    foreach ($nodeUrl in @($connection.Url) + @($connection.NodeUrls -ne $connection.Url)) {
        $reply = Send-AuthorizedRequest $nodeUrl $Method $Path $Headers $Json
        if (-not $reply.Problem) {
            $connection.Url = $nodeUrl
            if ($reply.Status -in 200, 202, 204) { return $reply }
            $failure = ConvertTo-Failure $reply
            if (-not $isRead -or $reply.Status -ne 503) { throw $failure }
            $reply.Problem = "${nodeUrl}: $($failure.Message)"
        } elseif ($reply.WasSent -and -not $isRead) {
            throw (New-Failure 'unreachable' ("The connection was lost after $Method $Path was sent to $($reply.Problem) " +
                    'The request may have taken effect, so it was not repeated. Check the result with Get-ApusTask and Get-ApusEvent.'))
        }
        Write-Verbose "Cannot use $($reply.Problem)"
        $failures += $reply
    }
    $problems = $failures.Problem -join ' '
    if ($failures.IsUntrusted -contains $true -and $failures.IsUntrusted -notcontains $false) {
        throw (New-Failure 'untrusted' ("Cannot verify $problems Run Connect-ApusCluster with the cluster's CA file (-CertificateAuthority), " +
                'or with the fingerprint that "apus node console" prints on the node (-Fingerprint).'))
    }
    throw (New-Failure 'unreachable' "No node completed the request. $problems Check the address, the network and the nodes.")
}

function ConvertTo-Failure([hashtable] $Reply) {
    if ($Reply.MediaType -eq 'application/json' -and $Reply.Text -match '^\s*\{') {
        $apiError = ConvertFrom-ApiJson $Reply.Text
        if ($apiError.message) {
            $failure = New-Failure $apiError.code $apiError.message
            if ($apiError.losses) { $failure.Data['Losses'] = $apiError.losses }
            return $failure
        }
    }
    New-Failure 'failed' "$($connection.Url) did not respond like an Apus node (HTTP $($Reply.Status)). Check the address and the port."
}

# Sends a request and returns the decoded reply. If the node responds with a task, it returns the result of the task.
function Invoke-Request([string] $Method, [string] $Path, [string] $Json, [string] $Revision) {
    $headers = @{ Prefer = 'respond-async' }
    if ($Revision) { $headers['Apus-Revision'] = $Revision }
    if ($Cmdlet -and $Cmdlet.MyInvocation.BoundParameters['AcceptLoss']) {
        $headers['Apus-Accept-Loss'] = $Cmdlet.MyInvocation.BoundParameters['AcceptLoss'] -join ','
    }
    $reply = Send-Request $Method $Path $headers $Json
    if ($reply.Status -eq 202) {
        $clusterTask = ConvertFrom-ApiJson $reply.Text
        $taskReport = Wait-Task $clusterTask.id
        Assert-TaskDone $taskReport
        if ($null -eq $taskReport.result) { Write-CmdletWarning 'The task has succeeded, but its result is no longer available.' }
        return $taskReport.result
    }
    switch ($reply.MediaType) {
        'application/json' { ConvertFrom-ApiJson $reply.Text }
        'application/x-ndjson' { foreach ($line in $reply.Text -split "`n" -match '\S') { ConvertFrom-ApiJson $line } }
        default { if ($reply.Text) { $reply.Text } }
    }
}

# Calls a route of the OpenAPI document, such as 'POST /v1/machines/{name}/stop'. $Arguments replace its placeholders in order.
function Invoke-Route([string] $Route, [string[]] $Arguments, $Body, [string] $Revision) {
    $routeMethod, $routePath = $Route -split ' '
    $placeholders = [regex]::Matches($routePath, '\{\w+\}')
    for ($index = 0; $index -lt $placeholders.Count; $index++) {
        # .NET would resolve these as path segments, which selects another route.
        if ($Arguments[$index] -match '^\.{0,2}$') { throw (New-Failure 'invalid' "`"$($Arguments[$index])`" is not a valid name.") }
        $routePath = $routePath.Replace($placeholders[$index].Value, [uri]::EscapeDataString($Arguments[$index]))
    }
    $routeJson = $null
    if ($null -ne $Body) { $routeJson = ConvertTo-ApiJson $Body }
    Invoke-Request $routeMethod $routePath $routeJson $Revision
}

# Learns the name of the cluster and the URLs of its nodes. A connection by fingerprint also learns the CA from the verified node.
function Update-Connection {
    $trust = $connection.GetState().Trust
    $authorityText = $null
    foreach ($consoleDoor in Invoke-Route 'GET /v1/cluster/doors') {
        $doorUrl = $consoleDoor.url.TrimEnd('/')
        if ($doorUrl -like 'https://*' -and $doorUrl -notin $connection.NodeUrls) {
            $connection.NodeUrls = [Apus.Values]::ToList($connection.NodeUrls + $doorUrl)
        }
        $trust.NodeNames[$doorUrl] = $consoleDoor.node
        $authorityText = $consoleDoor.authority
    }
    if ($authorityText -and $trust.Fingerprints) { $trust.Authorities = @($trust.Authorities) + @(ConvertFrom-Pem $authorityText) }
    $connection.Name = ([uri] $connection.Url).Host
    # A standalone node has no cluster status.
    if (-not $authorityText) { return }
    $clusterStatusReport = Invoke-Route 'GET /v1/cluster'
    $connection.Name = $clusterStatusReport.cluster
}

function ConvertFrom-Pem([string] $Pem) {
    foreach ($block in [regex]::Matches($Pem, '-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----')) {
        [Security.Cryptography.X509Certificates.X509Certificate2]::new([Convert]::FromBase64String($block.Groups[1].Value))
    }
}
