# Times the cmdlets for everyday.py, and prints their milliseconds as JSON. Each runs twice, because .NET compiles it in the first run.
param([string] $Unique)
$ErrorActionPreference = 'Stop'
Import-Module "$PSScriptRoot/../PowerShell/Apus"
$null = Connect-ApusCluster $env:APUS_URL -Token (ConvertTo-SecureString $env:APUS_TOKEN -AsPlainText) -CertificateAuthority $env:APUS_CA_PATH

$timings = @{}
foreach ($pass in 1, 2) {
    $timings['powershell-vm-list'] = (Measure-Command { Get-ApusVM }).TotalMilliseconds
    $timings['powershell-vm-show'] = (Measure-Command { Get-ApusVM vm10 }).TotalMilliseconds
    $timings['powershell-vm-set'] = (Measure-Command { Set-ApusVM vm10 -Notes "$Unique $pass" }).TotalMilliseconds
}
$timings | ConvertTo-Json
