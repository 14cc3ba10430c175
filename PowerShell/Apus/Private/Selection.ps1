# Finds objects by names, wildcards, rows and earlier objects, and completes names.

# The kinds of named objects: how to list them, and the parameters that take their names. The first one is also a column of rows.
$script:Kinds = @{
    VM = @{
        Noun = 'VM'; Cmdlet = 'Get-ApusVM'; Parameters = 'VMName'
        List = { Invoke-Route 'GET /v1/machines' | ConvertTo-VMReference }
    }
    Template = @{
        Noun = 'template'; Cmdlet = 'Get-ApusTemplate'; Parameters = 'Template'
        List = { Invoke-Route 'GET /v1/machines' | ConvertTo-VMReference | Where-Object IsTemplate }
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

function ConvertTo-VMReference {
    process {
        if ($null -eq $_) { return }
        $vmStatus = $_
        $vmDefinition = $vmStatus.machine.definition
        $reference = [Apus.VMReference]::new($vmDefinition.name, $vmDefinition.displayName, $vmDefinition.id, $vmDefinition.isTemplate, $connection)
        $reference.Reply = $vmStatus
        $reference
    }
}

# Returns the current state of the objects of a kind that a name, a wildcard, a row or an earlier object selects.
function Find-Object([string] $ObjectKind, $Wanted) {
    $kindEntry = $script:Kinds[$ObjectKind]
    # Only the name of a template selects it among the VMs.
    $hidesTemplates = $ObjectKind -eq 'VM'
    if ($Wanted -is [string] -and $Wanted -ceq '*') {
        foreach ($candidate in & $kindEntry.List) { if (-not ($hidesTemplates -and $candidate.IsTemplate)) { $candidate } }
        return
    }
    $isLiteral = $Wanted -isnot [string]
    $identity = if ($isLiteral) { Get-Identity $ObjectKind $Wanted } else { @{ Name = $Wanted } }
    $candidates = if ($ObjectKind -eq 'VM' -and $identity.Name -match '^[a-z0-9][a-z0-9 ._-]{0,62}$') { Get-VMByName $identity.Name }
    else { & $kindEntry.List }
    $found = @(Select-Named $candidates $identity.Name -IsLiteral:$isLiteral -HidesTemplates:$hidesTemplates)
    if (-not $found -and ($isLiteral -or -not [WildcardPattern]::ContainsWildcardCharacters($Wanted))) {
        throw (New-Failure 'not-found' "There is no $($kindEntry.Noun) $($identity.Name). See: $($kindEntry.Cmdlet)")
    }
    if ($identity.Id -and "$($found[0].Id)" -ne "$($identity.Id)") {
        throw (New-Failure 'not-found' "The name $($identity.Name) belongs to another $($kindEntry.Noun) now. Get the $($kindEntry.Noun) again.")
    }
    $found
}

# Returns the VM that the node finds for a name. That can be web-1 for web_1, so the caller must compare the names.
function Get-VMByName([string] $VMText) {
    try { Invoke-Route 'GET /v1/machines/{name}' $VMText.ToLowerInvariant() | ConvertTo-VMReference } catch [Apus.ApiException] {
        # The node knows more about a missing VM, but its message has the identifier.
        if ($_.Exception.Code -ne 'not-found' -or $VMText -cmatch '^[a-z0-9-]+$') { throw $_.Exception }
    }
}

# Returns the name in a row or an earlier object, and the ID that the object must still have.
function Get-Identity([string] $ObjectKind, $Source) {
    $sourceType = Get-OutputType $Source
    $columns = @($script:Kinds[$ObjectKind].Parameters)[0], 'Name'
    if (-not $sourceType) {
        Assert-Row $Source
        foreach ($column in $columns) {
            if (-not "$($Source.$column)") { continue }
            # The column Id of a row is that of another product, unless this module has exported the row.
            $exportedId = if ($ObjectKind -notin 'VM', 'Template') { $null } elseif ($Source.VMId -and $Source.Cluster) { $Source.VMId }
            elseif ($Source.Identifier -and $column -eq 'Name') { $Source.Id }
            return @{ Name = "$($Source.$column)"; Id = $exportedId }
        }
        throw (New-Failure 'invalid' ("The row has no value in a column $($columns -join ' or '). " +
                "Its columns are: $($Source.PSObject.Properties.Name -join ', ')"))
    }
    if ($sourceType -eq $ObjectKind -or ($sourceType -eq 'VM' -and $ObjectKind -eq 'Template')) {
        return @{ Name = if ($Source.Identifier) { $Source.Identifier } else { $Source.Name }; Id = $Source.Id }
    }
    # A part of a VM selects its VM only for the cmdlets of that part, so that Remove-ApusVM rejects a checkpoint.
    $partCmdlets = "^Get-|-ApusVM$sourceType$" + $(if ($sourceType -in 'Replication', 'Failover') { '|-ApusVM(Replication|Failover)$' })
    if ($ObjectKind -eq 'VM' -and $Source.VMName -and (Get-CmdletName) -match $partCmdlets) { return @{ Name = $Source.VMName; Id = $Source.VMId } }
    throw (New-Failure 'invalid' "Expected a name or an Apus.$ObjectKind object, but received Apus.$sourceType.")
}

# Returns the candidates with a name or an identifier. Only if there is none, the text is a wildcard: db[1] must not select db1.
function Select-Named([object[]] $Candidates, [string] $NameText, [switch] $IsLiteral, [switch] $HidesTemplates) {
    $comparer = [StringComparer]::OrdinalIgnoreCase
    $exact = @(foreach ($candidate in $Candidates) {
            if ($comparer.Equals($NameText, "$($candidate.Name)") -or $comparer.Equals($NameText, "$($candidate.Identifier)")) { $candidate }
        })
    if ($IsLiteral -or $NameText -notmatch '[*?\[`]') { return $exact }
    if ($NameText -replace '`.|\[[^\]]+\]' -match '\[') {
        if ($exact) { return $exact }
        throw (New-Failure 'invalid' "The wildcard `"$NameText`" is not valid.")
    }
    $matching = @(foreach ($candidate in $Candidates) {
            if ($candidate.Name -like $NameText -and -not ($HidesTemplates -and $candidate.IsTemplate)) { $candidate }
        })
    if (-not $exact) { return $matching }
    if ($matching | Where-Object { $_ -notin $exact }) { Write-CmdletWarning "`"$NameText`" is an existing name, so it is not used as a wildcard." }
    $exact
}

# Returns the one object that a name or an object selects.
function Find-OneObject([string] $ObjectKind, $Wanted) {
    $candidates = @(Find-Object $ObjectKind $Wanted)
    if ($candidates.Count -eq 1) { return $candidates[0] }
    throw (New-Failure 'invalid' "`"$Wanted`" must select one $($script:Kinds[$ObjectKind].Noun), but selects $($candidates.Count).")
}

# Returns the one object that a parameter selects. The default kind is the name of the parameter.
function Find-Argument([string] $ParameterName, [string] $ObjectKind = $ParameterName) {
    try { Find-OneObject $ObjectKind (Get-Argument $ParameterName) } catch [Apus.ApiException] {
        if ($_.Exception.Code -notin 'invalid', 'not-found') { throw $_.Exception }
        throw (New-Failure $_.Exception.Code "$(Get-TypedParameter $ParameterName): $($_.Exception.Message)")
    }
}

# Returns the name of a checkpoint, a disk or an adapter: the argument, or else that in the object or the row that selected the VM.
function Get-PartName([string] $ParameterName, [string] $PartType, $Source) {
    if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey($ParameterName)) { return Get-Argument $ParameterName }
    if ((Get-OutputType $Source) -eq $PartType) { return $Source.Name }
    if (-not (Test-Row $Source)) { return }
    if ($ParameterName -ne 'Name' -and $Source.$ParameterName) { "$($Source.$ParameterName)" }
    elseif ($Source.VMName -and $Source.Name -ne $Source.VMName) { "$($Source.Name)" }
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
            $isDvdPath = $ParameterName -eq 'Path' -and $CommandName -like '*DvdDrive' -and $entry.Key -eq 'Image'
            if (-not $isOwnName -and -not $isDvdPath -and $ParameterName -notin $entry.Value.Parameters) { continue }
            foreach ($candidate in & $entry.Value.List) {
                if (-not $candidate.Name.StartsWith($Word.Trim("'`""), 'OrdinalIgnoreCase')) { continue }
                if ($candidate.Name -match '^[a-z][\w.-]*$') { $candidate.Name }
                else { "'$([Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($candidate.Name))'" }
            }
        }
    }
    $commands = (Import-PowerShellDataFile (Join-Path $PSScriptRoot '../Apus.psd1')).FunctionsToExport
    foreach ($parameter in @('Name', 'Path') + $script:Kinds.Values.Parameters) {
        Register-ArgumentCompleter -CommandName $commands -ParameterName $parameter -ScriptBlock $completer
    }
}
