# Tests certificates, credentials and node failures.
# Lab: --nodes 2
. "$PSScriptRoot/Support.ps1"
. "$PSScriptRoot/MockNode.ps1"
Set-LongTimeout n1
$login = New-Login n1
$mock = Start-MockNode
$authority = "$PWD/identity/n1/ca-cert.pem"

Test-Case 'A server with an untrusted certificate receives no request' {
    Assert-Failure signed-out 'Connect-ApusCluster' { Get-ApusVM }
    foreach ($trust in @{}, @{ CertificateAuthority = $authority }, @{ Fingerprint = $login.Fingerprint }) {
        Assert-Failure untrusted 'not trusted' { Connect-ApusCluster $mock.Url -Token $login.Token @trust }
    }
    Assert-Equal $mock.Requests.Count 0
    Assert-Failure untrusted 'not trusted' { Connect-ApusCluster $login.Server -Token $login.Token }
}

Test-Case 'A certificate of the CA is rejected under another name' {
    Assert-Failure untrusted 'is for n1, and not for 127.0.0.1' {
        Connect-ApusCluster $login.Server -Token $login.Token -CertificateAuthority $authority
    }
}

Test-Case 'Invalid arguments and credentials get a clear error' {
    $wrong = ConvertTo-SecureString 'wrong' -AsPlainText
    Assert-Failure invalid 'https://NAME' { Connect-ApusCluster ($login.Server -replace 'https', 'http') -Token $wrong }
    Assert-Failure invalid 'fingerprint' { Connect-ApusCluster $login.Server -Token $wrong -Fingerprint 12:34 }
    Assert-Failure invalid 'no PEM certificate' { Connect-ApusCluster $login.Server -Token $wrong -CertificateAuthority password }
    Assert-Failure signed-out '' { Connect-ApusCluster $login.Server -Fingerprint $login.Fingerprint -Token $wrong }
    Assert-Failure '[a-z-]+' 'password' {
        Connect-ApusCluster $login.Server -Fingerprint $login.Fingerprint -Credential ([pscredential]::new('powershell', $wrong))
    }
}

Test-Case 'Verbose output, errors and the connection contain no secret' {
    $script:credential = [pscredential]::new('powershell', (Get-Content password | ConvertTo-SecureString -AsPlainText))
    $text = & {
        $VerbosePreference = $DebugPreference = 'Continue'
        Connect-ApusCluster $login.Server -Fingerprint $login.Fingerprint -Credential $credential
        Disconnect-ApusCluster
        Connect-ApusCluster @login | ConvertTo-Json
        Start-ApusVM missing -ErrorAction SilentlyContinue
        Get-Error -Newest 10
    } *>&1 | Out-String -Width 10000
    Assert-Match $text 'POST https://\S+/v1/session'
    foreach ($file in 'password', 'identity/n1/token') { Assert-Equal $text.Contains((Get-Content $file).Trim()) $false }
}

Test-Case 'A change whose reply is lost is not repeated, but a read is' {
    $null = New-ApusNetwork kept
    $both = Connect-ApusCluster $mock.Url, $login.Server -Fingerprint $mock.Fingerprint, $login.Fingerprint -Token $login.Token -NotDefault
    $mock.Requests.Clear()
    Assert-Failure unreachable 'not repeated' { New-ApusNetwork lost -Cluster $both }
    Assert-Failure unreachable 'not repeated' { Invoke-ApusApi /v1/cluster/networks/kept -Method Delete -Cluster $both }
    Assert-Equal $mock.Requests 'POST /v1/cluster/networks DELETE /v1/cluster/networks/kept'
    Assert-Equal (Get-ApusNetwork -Cluster $both).Name kept
}

Test-Case 'Get-ApusVM lists 1,000 VMs with three requests' {
    $null = New-ApusVM web -MemoryStartupBytes 64MB -Image (New-GuestImage) -Bridge br0
    $json = Invoke-ApusApi /v1/machines/web | ConvertTo-Json -Depth 32 -Compress
    $copies = foreach ($number in 1..1000) { $json.Replace('"web"', "`"web$number`"").Replace('"stopped"', '"running"') }
    $mock.Replies['GET /v1/load'] = '[{ "machines": [{ "name": "web7", "cpu": 0.42 }] }]'
    $mock.Replies['GET /v1/disks'] = ConvertTo-Json @(Invoke-ApusApi /v1/disks) -Depth 32
    $mock.Replies['GET /v1/machines'] = "[$($copies -join ',')]"
    $large = Connect-ApusCluster $mock.Url -Fingerprint $mock.Fingerprint -Token $login.Token -NotDefault
    $mock.Requests.Clear()
    $vms = Get-ApusVM -Cluster $large
    Assert-Equal $vms.Name (1..1000).ForEach({ "web$_" })
    Assert-Equal ($vms[6].CPUUsage, $vms[999].Volumes[0]) '42 csv1'
    Assert-Equal $mock.Requests 'GET /v1/machines GET /v1/load GET /v1/disks'
}

Test-Case 'Get-ApusVM warns and continues if it cannot get the load or the volumes' {
    'GET /v1/load', 'GET /v1/disks' | ForEach-Object { $mock.Replies.Remove($_) }
    $large = Connect-ApusCluster $mock.Url -Fingerprint $mock.Fingerprint -Token $login.Token -NotDefault
    $vms = Get-ApusVM web1? -Cluster $large -WarningVariable warnings -WarningAction SilentlyContinue
    Assert-Equal ($vms.Count, $warnings.Count, ($null -eq $vms[0].CPUUsage), $vms[0].Volumes.Count) '10 2 True 0'
}

Test-Case 'A cmdlet follows its task on another node' {
    $task = Get-ApusTask | Select-Object -First 1
    $mock.Replies["GET /v1/tasks/$($task.Id)"] = @{ task = @{ id = $task.Id; title = $task.Title } } | ConvertTo-Json
    $both = Connect-ApusCluster $mock.Url, $login.Server -Fingerprint $mock.Fingerprint, $login.Fingerprint -Token $login.Token -NotDefault
    Assert-Equal (Get-ApusTask $task.Id -Cluster $both | Wait-ApusTask).State Done
    Assert-Equal $mock.Requests.ToArray()[-1] "GET /v1/tasks/$($task.Id)/wait"
    $mock.Listener.Stop()
}

Test-Case 'Connections continue on another node when their node loses power' {
    $withToken = Connect-ApusCluster @login
    $withPassword = Connect-ApusCluster $login.Server -Fingerprint $login.Fingerprint -Credential $credential -NotDefault
    $forChange = Connect-ApusCluster @login -NotDefault
    if ((Get-ApusVM web).Node -ne 'n1') { Move-ApusVM web n1 }
    Start-ApusVM web
    $null = Invoke-Lab kill n1
    Assert-Equal (Get-ApusNode).Name 'n1 n2'
    Wait-Until { $vm = Get-ApusVM web -ErrorAction SilentlyContinue; "$($vm.State) $($vm.Node)" -eq 'Running n2' }
    Assert-Equal (Get-ApusVM -Cluster $withPassword).Node n2
    Assert-Equal (New-ApusNetwork later -Cluster $forChange).Name later
    Assert-Equal (($withToken, $withPassword, $forChange).Url | Select-Object -Unique) (Get-Console n2).url.TrimEnd('/')
}
