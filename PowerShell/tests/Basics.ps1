# The short test, which EverydayTests runs in its lab. It leaves the other VMs of the lab unchanged.
# Lab: --nodes 2
# Node: n1
. "$PSScriptRoot/Support.ps1"

Test-Case 'A pipeline creates, changes, moves and deletes VMs' {
    $token = (New-Login n2).Token
    $verbose = Connect-ApusCluster 10.71.0.2 -Token $token -CertificateAuthority identity/n2/ca-cert.pem -Verbose 4>&1 | Out-String -Width 1000
    Assert-Match $verbose 'GET https://'
    Assert-Equal $verbose.Contains((Get-Content identity/n2/token).Trim()) $false

    'ps1', 'ps2' | New-ApusVM -MemoryStartupBytes 64MB -NewVHDSizeBytes 16MB -Bridge br0 | Set-ApusVM -ProcessorCount 2
    $node = (Get-ApusNode | Where-Object Name -ne (Get-ApusVM ps1).Node).Name
    Assert-Match (Move-ApusVM ps1 $node -PassThru | Out-String -Width 200) "ps1 +Stopped +$node +2 +64"
    Assert-Failure not-found 'ps3' { Start-ApusVM ps3 }
    Set-ApusVM ps2 -MemoryStartupBytes 256MB -MemoryMinimumBytes 128MB -MemoryPriority Low
    Assert-Failure invalid '-MemoryMinimumBytes' { Set-ApusVM ps2 -MemoryStartupBytes 64MB }
    Set-ApusVM ps2 -MemoryStartupBytes 64MB -MemoryMinimumBytes 0 -MemoryPriority Normal
    Assert-Failure invalid 'mapping key does not exist' { Set-ApusVM ps2 -UsbDevice key, key }
    Set-ApusVM ps2 -PciDevice @() -UsbDevice @()

    Remove-ApusVM ps? -WhatIf
    Assert-Equal (Get-ApusVM ps?).Name 'ps1 ps2'
    Get-ApusVM ps? | Remove-ApusVM -Force
    Assert-Equal (Get-ApusVM ps?) ''
}

Test-Case 'The OpenAPI document has every route and field that the module uses' {
    . "$PSScriptRoot/OpenApi.ps1"
    $document = curl --silent --show-error --fail --unix-socket (Invoke-Lab path n2) http://apus/openapi.json | ConvertFrom-Json -AsHashtable
    $samples = [ordered] @{
        '$null = Invoke-Route ''GET /v1/machine''' = 'unknown route'
        '$null = Invoke-Route ''POST /v1/machines/{name}/stop'' -Body @{ force = 1; Now = 1 }' = 'unknown field Now'
        '$null = Invoke-Route ''POST /v1/machines/{name}/stop'' -Body @{}' = 'missing field force'
        '$reply = Invoke-Route ''GET /v1/machines''' = 'not named after the reply'
        '$vmStatus.machine.definition.memory' = 'unknown field memory'
    }
    foreach ($sample in $samples.GetEnumerator()) { Assert-Match (Find-ApiProblem $sample.Key $document) $sample.Value }
    $problems = foreach ($file in Get-ChildItem $moduleDirectory -Recurse -Filter *.ps1) {
        Find-ApiProblem (Get-Content -Raw $file) $document | ForEach-Object { "$($file.Name), $_`n" }
    }
    Assert-Equal $problems ''
}

$null = Invoke-Apus n2 user remove powershell --yes
