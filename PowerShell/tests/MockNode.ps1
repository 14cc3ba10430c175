# Starts an HTTPS server on the loopback interface for the failures that a real node cannot produce on demand.
# It responds to the request lines in Replies and Errors, and closes the connection after any other request. Requests records all.
function Start-MockNode {
    $key = [Security.Cryptography.ECDsa]::Create()
    $certificate = [Security.Cryptography.X509Certificates.CertificateRequest]::new('CN=mock', $key, 'SHA256').
        CreateSelfSigned([DateTimeOffset]::Now.AddHours(-1), [DateTimeOffset]::Now.AddDays(1))
    $listener = [Net.Sockets.TcpListener]::new([ipaddress]::Loopback, 0)
    $listener.Start()
    $mock = @{
        Url = "https://$($listener.LocalEndpoint)"; Fingerprint = $certificate.GetCertHashString('SHA256'); Listener = $listener
        Certificate = $certificate; Requests = [Collections.Concurrent.ConcurrentQueue[string]]::new()
        Replies = [hashtable]::Synchronized(@{ 'GET /v1/cluster/doors' = '[]' }); Errors = [hashtable]::Synchronized(@{})
    }
    $mock.Shell = [powershell]::Create().AddScript({
            param($mock)
            $ErrorActionPreference = 'Stop'
            while ($true) {
                $stream = [Net.Security.SslStream]::new($mock.Listener.AcceptTcpClient().GetStream())
                try {
                    $stream.AuthenticateAsServer($mock.Certificate)
                    $reader = [IO.StreamReader]::new($stream)
                    $request = $reader.ReadLine() -replace ' HTTP.*'
                    if (-not $request) { continue }
                    while ($reader.ReadLine()) { }
                    $mock.Requests.Enqueue($request)
                    $status, $body = if ($mock.Errors[$request]) { '409 Conflict', $mock.Errors[$request] } else { '200 OK', $mock.Replies[$request] }
                    if (-not $body) { continue }
                    $header = "HTTP/1.1 $status`r`nContent-Type: application/json`r`nConnection: close`r`n`r`n"
                    $stream.Write([Text.Encoding]::UTF8.GetBytes($header + $body))
                } catch [IO.IOException], [Security.Authentication.AuthenticationException] {
                    # The client has rejected the certificate.
                } finally { $stream.Dispose() }
            }
        }).AddArgument($mock)
    $null = $mock.Shell.BeginInvoke()
    $mock
}
