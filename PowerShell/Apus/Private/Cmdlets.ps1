# The behavior that all cmdlets share: preferences, the connection, names and wildcards, confirmation and errors.
# The script blocks of a cmdlet run inside these functions, so their variables must not hide the parameters of a cmdlet.

$script:ErrorCategories = @{
    'invalid' = 'InvalidArgument'; 'signed-out' = 'AuthenticationError'; 'code-needed' = 'AuthenticationError'
    'forbidden' = 'PermissionDenied'; 'not-found' = 'ObjectNotFound'; 'refused' = 'InvalidOperation'; 'busy' = 'ResourceBusy'
    'unreachable' = 'ConnectionError'; 'timeout' = 'OperationTimeout'; 'untrusted' = 'SecurityError'
    'loss-not-accepted' = 'InvalidOperation'
}

# The preference variables, and the common parameters that override them.
$script:Preferences = @{
    ErrorActionPreference = 'ErrorAction'; WarningPreference = 'WarningAction'; VerbosePreference = 'Verbose'
    WhatIfPreference = 'WhatIf'; ConfirmPreference = 'Confirm'; ProgressPreference = 'ProgressAction'
}

# Runs the body of a cmdlet with a connection, and writes a failure as a non-terminating error.
# With -Target and -Action, it first asks for confirmation. With -WhatIf, it runs only $PreviewBody.
function Invoke-Cmdlet([Management.Automation.PSCmdlet] $Cmdlet, [scriptblock] $CmdletBody, [string] $Target, [string] $Action, $Using,
    [scriptblock] $PreviewBody) {
    # A function in a module does not inherit the preferences of the script that calls it, not even those of -WhatIf.
    foreach ($preference in $script:Preferences.GetEnumerator()) {
        if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey($preference.Value)) { continue }
        $ExecutionContext.SessionState.PSVariable.Set($preference.Key, $Cmdlet.SessionState.PSVariable.GetValue($preference.Key))
    }
    if ($Cmdlet.MyInvocation.BoundParameters['Force'] -and -not $Cmdlet.MyInvocation.BoundParameters.ContainsKey('Confirm')) {
        $ConfirmPreference = 'None'
    }
    $connection = $Using
    if (-not $connection) { $connection = $Cmdlet.MyInvocation.BoundParameters['Cluster'] }
    if (-not $connection) { $connection = $script:DefaultConnection }
    # The output is written outside the try block, which would otherwise catch the errors of later commands in the pipeline.
    $cmdletOutput = [Collections.Generic.List[object]]::new()
    $cmdletFailure = $null
    try {
        if (-not $connection) { throw (New-Failure 'signed-out' 'You are not connected to a cluster. Run Connect-ApusCluster.') }
        Assert-Argument
        if ($Action -and -not $Cmdlet.ShouldProcess("$Target on $connection", $Action)) {
            if ($WhatIfPreference -and $PreviewBody) { & $PreviewBody }
            return
        }
        & $CmdletBody | . { process { $cmdletOutput.Add($_) } }
    } catch [Apus.ApiException] { $cmdletFailure = $_.Exception }
    $cmdletOutput
    if (-not $cmdletFailure) { return }
    $errorCategory = $script:ErrorCategories[$cmdletFailure.Code]
    if (-not $errorCategory) { $errorCategory = 'NotSpecified' }
    $Cmdlet.WriteError([Management.Automation.ErrorRecord]::new($cmdletFailure, $cmdletFailure.Code, $errorCategory, $Target))
}

# Returns the objects that names, wildcards or objects select. An object keeps the connection that returned it.
function Get-Selection([Management.Automation.PSCmdlet] $Cmdlet, [string] $Kind, [object[]] $Selectors) {
    foreach ($selector in $Selectors) {
        $selectorConnection = $null
        if ($selector.Cluster -is [Apus.Connection]) { $selectorConnection = $selector.Cluster }
        Invoke-Cmdlet $Cmdlet { Find-Object $Kind $selector } -Using $selectorConnection
    }
}

# Runs a script block for each selected object, which it receives in $item. A failure does not stop the remaining objects.
function Invoke-ForEach([Management.Automation.PSCmdlet] $Cmdlet, [string] $Kind, [object[]] $Selectors, [string] $ItemAction,
    [scriptblock] $ItemBody, [scriptblock] $ItemPreview) {
    foreach ($selector in $Selectors) {
        foreach ($item in @(Get-Selection $Cmdlet $Kind (, $selector))) {
            Invoke-Cmdlet $Cmdlet $ItemBody -Target $item.Name -Action $ItemAction -Using $item.Cluster -PreviewBody $ItemPreview
        }
    }
}

# Warns about the protections that the node would require the cmdlet to accept.
function Show-Loss($protectionImpactRequest) {
    $protectionImpact = Invoke-Route 'POST /v1/cluster/backups/impact' -Body $protectionImpactRequest
    foreach ($protectionLoss in $protectionImpact.losses) {
        Write-Warning "$($protectionLoss.message) This requires -AcceptLoss $($protectionLoss.protection)."
    }
}

# Returns the current state of the objects of a kind that a name, a wildcard or an earlier object selects.
function Find-Object([string] $ObjectKind, $Pattern) {
    $noun = $script:Kinds[$ObjectKind].Noun
    $expectedId = $null
    if ($Pattern -isnot [string]) {
        if ($Pattern.PSObject.TypeNames -notcontains "Apus.$ObjectKind") {
            throw (New-Failure 'invalid' "Expected a name or an Apus.$ObjectKind object, but received $($Pattern.PSObject.TypeNames[0]).")
        }
        $expectedId = $Pattern.Id
        $Pattern = [Management.Automation.WildcardPattern]::Escape($Pattern.Name)
    }
    $isWildcard = [Management.Automation.WildcardPattern]::ContainsWildcardCharacters($Pattern)
    if ($isWildcard -and $Pattern -replace '`.|\[[^\]]+\]' -match '\[') { throw (New-Failure 'invalid' "The wildcard `"$Pattern`" is not valid.") }
    if ($ObjectKind -eq 'VM' -and -not $isWildcard) {
        $found = @(Invoke-Route 'GET /v1/machines/{name}' "$Pattern".ToLowerInvariant() | ConvertTo-Output VM)
    } else {
        $found = @(foreach ($candidate in & $script:Kinds[$ObjectKind].List) { if ($candidate.Name -like $Pattern) { $candidate } })
    }
    if (-not $found -and -not $isWildcard) { throw (New-Failure 'not-found' "There is no $noun $Pattern. See: $($script:Kinds[$ObjectKind].Cmdlet)") }
    if ($expectedId -and $found[0].Id -ne $expectedId) {
        throw (New-Failure 'not-found' "The name $Pattern belongs to another $noun now. Get the $noun again.")
    }
    $found
}

# Returns the one object that a name or an object selects.
function Find-OneObject([string] $ObjectKind, $Pattern) {
    $candidates = @(Find-Object $ObjectKind $Pattern)
    if ($candidates.Count -eq 1) { return $candidates[0] }
    throw (New-Failure 'invalid' "`"$Pattern`" must select one $($script:Kinds[$ObjectKind].Noun), but selects $($candidates.Count).")
}

# The kinds of named objects: how to list them, and the parameters that complete their names.
$script:Kinds = @{
    VM = @{
        Noun = 'VM'; Cmdlet = 'Get-ApusVM'; Parameters = 'VMName'
        List = { Invoke-Route 'GET /v1/machines' | ConvertTo-Output VM | Where-Object IsTemplate -eq $false }
    }
    Template = @{
        Noun = 'template'; Cmdlet = 'Get-ApusTemplate'; Parameters = 'Template'
        List = { Invoke-Route 'GET /v1/machines' | ConvertTo-Output VM | Where-Object { $_.IsTemplate } }
    }
    Node = @{
        Noun = 'node'; Cmdlet = 'Get-ApusNode'; Parameters = 'Node', 'PreferredOwner', 'PossibleOwner'
        List = { Invoke-Route 'GET /v1/nodes' | ConvertTo-Output Node }
    }
    Disk = @{
        Noun = 'disk'; Cmdlet = 'Get-ApusDisk'; Parameters = 'Disk', 'DiskWitness'
        List = { Invoke-Route 'GET /v1/disks' | ConvertTo-Output Disk }
    }
    Volume = @{
        Noun = 'volume'; Cmdlet = 'Get-ApusVolume'; Parameters = 'Volume'
        # A removed volume, or one of another cluster, keeps its label on the disk.
        List = { Invoke-Route 'GET /v1/disks' | ConvertTo-Output Volume | Where-Object { $_.Name -and $_.State -ne 'Unused' } }
    }
    Image = @{
        Noun = 'image'; Cmdlet = 'Get-ApusImage'; Parameters = 'Image'
        List = { Invoke-Route 'GET /v1/images' | ConvertTo-Output Image }
    }
    Network = @{
        Noun = 'network'; Cmdlet = 'Get-ApusNetwork'; Parameters = 'Network'
        List = { Invoke-Route 'GET /v1/cluster/networks' | ConvertTo-Output Network }
    }
    RuleSet = @{
        Noun = 'rule set'; Cmdlet = 'Get-ApusRuleSet'; Parameters = 'RuleSet'
        List = { Invoke-Route 'GET /v1/cluster/rule-sets' | ConvertTo-Output RuleSet }
    }
    BackupPlan = @{
        Noun = 'backup plan'; Cmdlet = 'Get-ApusBackupPlan'; Parameters = 'Plan'
        List = { Invoke-Route 'GET /v1/cluster/backups' | ConvertTo-Output BackupPlan }
    }
    Site = @{
        Noun = 'site'; Cmdlet = 'Get-ApusSite'; Parameters = 'Site'
        List = { Invoke-Route 'GET /v1/sites' | ConvertTo-Output Site }
    }
}

# Completes the parameters that $Kinds names, and -Name with the kind in the noun of the cmdlet.
function Register-NameCompletion {
    $completer = {
        param($CommandName, $ParameterName, $Word, $CommandAst, $Bound)
        $connection = $script:DefaultConnection
        if ($Bound['Cluster'] -is [Apus.Connection]) { $connection = $Bound['Cluster'] }
        if (-not $connection) { return }
        foreach ($entry in $script:Kinds.GetEnumerator()) {
            $isOwnName = $ParameterName -eq 'Name' -and $CommandName -match "^(?!New-|Add-)\w+-Apus$($entry.Key)(Storage)?$"
            if (-not $isOwnName -and $ParameterName -notin $entry.Value.Parameters) { continue }
            foreach ($candidate in & $entry.Value.List) {
                if (-not $candidate.Name.StartsWith($Word.Trim("'`""), 'OrdinalIgnoreCase')) { continue }
                if ($candidate.Name -match '^[a-z][\w.-]*$') { $candidate.Name }
                else { "'$([Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($candidate.Name))'" }
            }
        }
    }
    $commands = (Import-PowerShellDataFile (Join-Path $PSScriptRoot '../Apus.psd1')).FunctionsToExport
    foreach ($parameter in @('Name') + $script:Kinds.Values.Parameters) {
        Register-ArgumentCompleter -CommandName $commands -ParameterName $parameter -ScriptBlock $completer
    }
}
