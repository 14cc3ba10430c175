# The functions that the tests share. Loading this file installs the module as the manual describes.
$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true

$manual = Get-Content -Raw "$env:APUS_CHECKOUT/Docs/powershell.md"
$ProgressPreference = 'SilentlyContinue'
Invoke-Expression ([regex]::Match($manual, '(?m)^ +Expand-Archive .*# Linux.*').Value)
$ProgressPreference = 'Continue'
Import-Module Apus
$moduleDirectory = (Get-Module Apus).ModuleBase
if (-not $moduleDirectory.StartsWith($HOME)) { throw "The module was loaded from $moduleDirectory instead of the package." }

# Runs a part of a test. A failure ends the test, because the later parts depend on the state of the lab.
function Test-Case([string] $Title, [scriptblock] $Case) {
    Write-Host "$(Get-Date -Format HH:mm:ss) $Title"
    try { & $Case } catch {
        Write-Host "FAILED: $_`n$($_.ScriptStackTrace)"
        # A mock node that still listens would keep PowerShell from exiting.
        [Environment]::Exit(1)
    }
}

# Compares the text of two values. The elements of an array are separated by spaces.
function Assert-Equal($Actual, $Expected) {
    if ("$Actual" -cne "$Expected") { throw "Expected `"$Expected`", but got `"$Actual`"." }
}

function Assert-Match($Actual, [string] $Pattern) {
    if ("$Actual" -cnotmatch $Pattern) { throw "`"$Actual`" does not match $Pattern." }
}

# Requires that a command fails with an error code, and with a message that matches a pattern.
function Assert-Failure([string] $Code, [string] $Pattern, [scriptblock] $Command) {
    try { $null = & $Command } catch {
        Assert-Match "$($_.Exception.Code): $($_.Exception.Message)" "(?s)^${Code}: .*$Pattern"
        return
    }
    throw "The command did not fail: $Command"
}

# Requires that no cell of the CSV export of some objects has the name of a type instead of a value.
function Assert-Readable([object[]] $Objects) {
    if (-not $Objects) { throw 'There is no object to export.' }
    foreach ($row in $Objects | ConvertTo-Csv | ConvertFrom-Csv) {
        Assert-Equal ($row.PSObject.Properties | Where-Object Value -CMatch 'System\.|Apus\.|@\{').Name ''
    }
}

# Returns what a command writes to the host with -WhatIf, which no stream receives.
function Get-WhatIfText([scriptblock] $Command) {
    $null = Start-Transcript transcript.txt
    try { & $Command } finally { $null = Stop-Transcript }
    (Get-Content transcript.txt) -match '^What if' -join "`n"
}

function Wait-Until([scriptblock] $Condition) {
    $deadline = (Get-Date).AddMinutes(3)
    while (-not (& $Condition)) {
        if ((Get-Date) -gt $deadline) { throw "Timed out while waiting for: $Condition" }
        Start-Sleep -Milliseconds 500
    }
}

function Invoke-Lab([string] $Command) { apus lab $Command --prefix $env:LAB_PREFIX @args }

# Runs the command line on a node. The nodes of a second site are named dr/n1 and so on.
function Invoke-Apus([string] $NodeName) {
    $directory = if ($NodeName -like 'dr/*') { "$env:LAB_PREFIX-$NodeName" } else { "$env:LAB_PREFIX/$NodeName" }
    apus @args --socket "/run/apus-lab/$directory/run/apusd.sock"
}

# Returns the URL that the lab forwards to a node, and the fingerprint of its certificate.
function Get-Console([string] $NodeName) { Invoke-Apus $NodeName node console --json | ConvertFrom-Json }

function New-Administrator([string] $NodeName) {
    $password = 'a long test phrase'
    Set-Content password $password
    $null = Invoke-Apus $NodeName user add powershell --role administrator --password-file password
    [pscredential]::new('powershell', (ConvertTo-SecureString $password -AsPlainText))
}

# Returns the arguments of Connect-ApusCluster for a new administrator with an API token.
function New-Login([string] $NodeName) {
    $null = New-Administrator $NodeName
    $null = Invoke-Apus $NodeName user token powershell test --directory "identity/$NodeName"
    $console = Get-Console $NodeName
    @{ Server = $console.url; Fingerprint = $console.fingerprint; Token = Get-Content "identity/$NodeName/token" | ConvertTo-SecureString -AsPlainText }
}

# Raises the timeouts, so that a busy host fences no node.
function Set-LongTimeout([string] $NodeName) { $null = Invoke-Apus $NodeName cluster quorum set --token-timeout 5s --heartbeat-timeout 10s }

function New-GuestImage {
    $null = & "$env:APUS_CHECKOUT/Lab/minimal-guest/image.sh" "$PWD/guest.img" --size 20 apus.journal=200
    "$PWD/guest.img"
}
