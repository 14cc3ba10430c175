# Checks the module without a cluster: its syntax, exports, help, output types and messages, and the names in the manual.
using namespace System.Management.Automation.Language
. "$PSScriptRoot/Support.ps1"
. "$PSScriptRoot/MockNode.ps1"

# Returns a message for each syntax error, and for each construct that Windows PowerShell 5.1 cannot parse.
function Find-SyntaxProblem([string] $Text) {
    $tokens = $errors = $null
    $tree = [Parser]::ParseInput($Text, [ref] $tokens, [ref] $errors)
    $errors | ForEach-Object { "line $($_.Extent.StartLineNumber): $($_.Message)" }
    $newTokens = 'QuestionMark', 'QuestionQuestion', 'QuestionQuestionEquals', 'QuestionDot', 'QuestionLBracket', 'AndAnd', 'OrOr', 'Clean'
    $previous = $null
    foreach ($token in $tokens) {
        $isNew = "$($token.Kind)" -in $newTokens -or
            ($token.Kind -eq 'Pipe' -and $previous.Kind -eq 'NewLine') -or
            ($token.Kind -eq 'Number' -and $token.Text -match '^-?0b|(u|ul|y|uy|s|us|n)([kmgtp]b)?$') -or
            ($token -is [StringExpandableToken] -and $token.Text -cmatch '(?<!`)`(e|u\{)')
        if ($isNew) { "line $($token.Extent.StartLineNumber): $($token.Text) needs PowerShell 7" }
        $previous = $token
    }
    # The tokens of an expression inside a string are not in the list.
    $isNewNode = { param($node)
        $node -is [TernaryExpressionAst] -or $node -is [PipelineChainAst] -or $node.NullConditional -or $node.Background -or
        $node.Operator -in 'QuestionQuestion', 'QuestionQuestionEquals' -or $node.GenericTypeArguments
    }
    foreach ($node in $tree.FindAll($isNewNode, $true)) { "line $($node.Extent.StartLineNumber): $node needs PowerShell 7" }
    # Windows PowerShell reads a file without a byte order mark in the ANSI code page.
    if ($Text -match '[^\x00-\x7F]') { "$($Matches[0]) is not ASCII" }
}

# Returns a message for each call of an Apus cmdlet that does not exist, or that lacks a parameter.
function Find-BindingProblem([Ast] $Tree) {
    foreach ($call in $Tree.FindAll({ $args[0] -is [CommandAst] -and $args[0].GetCommandName() -like '*-Apus*' }, $true)) {
        if ($call.GetCommandName() -notin $commands.Name) { "${call}: unknown cmdlet"; continue }
        $errors = [StaticParameterBinder]::BindCommand($call, $true).BindingExceptions.Values.BindingException.Message
        if ($errors) { "${call}: $errors" }
    }
}

$commands = Get-Command -Module Apus

Test-Case 'The check rejects the syntax of PowerShell 7' {
    $samples = '$a ? 1 : 2', '$a ?? 1', '$a ??= 1', '${a}?.b', '${a}?[0]', 'a && b', 'a || b', 'a &', "a`n| b", '0b11', '1u', '"`e"', '"`u{41}"',
        '"$($a ?? 1)"', 'function f { clean { } }', '[Array]::Empty[string]()', 'if (', "'$([char] 0x2013)'"
    foreach ($sample in $samples) { if (-not (Find-SyntaxProblem $sample)) { throw "The check accepts: $sample" } }
}

Test-Case 'Windows PowerShell 5.1 can parse the module and the example' {
    foreach ($file in Get-ChildItem $moduleDirectory -Recurse -Include *.ps1, *.psm1, *.psd1) {
        Assert-Equal (Find-SyntaxProblem (Get-Content -Raw $file) | ForEach-Object { "$($file.Name), $_" }) ''
    }
    Assert-Equal (Find-SyntaxProblem ([regex]::Match($manual, '(?s)```powershell\n(.*?)```').Groups[1].Value)) ''
    foreach ($file in Get-ChildItem "$moduleDirectory/*.cs") { (Get-Content -Raw $file) -replace 'namespace Apus', 'namespace CSharp5' >$file.Name }
    Add-Type -LiteralPath (Get-ChildItem *.cs).FullName -CompilerOptions '-langversion:5'
}

Test-Case 'The manifest and the manual list all cmdlets' {
    $defined = (Select-String -Path "$moduleDirectory/Public/*.ps1" '^function (\S+)').Matches | ForEach-Object { $_.Groups[1].Value }
    Assert-Equal ($commands.Name | Sort-Object) ($defined | Sort-Object)
    Assert-Equal ($commands.Name | Where-Object { $manual -notmatch "\| .*``$_``" }) ''
    $mentions = Select-String -Path "$env:APUS_CHECKOUT/Docs/*.md" -CaseSensitive -AllMatches '\b[A-Z][a-z]+-Apus\w+'
    Assert-Equal ($mentions.Matches.Value | Where-Object { $_ -cnotin $commands.Name }) ''
}

Test-Case 'Each cmdlet has an approved verb, help, and -WhatIf if it changes something' {
    $verbs = (Get-Verb).Verb
    foreach ($command in $commands) {
        $help = Get-Help $command.Name -Full
        $isReadOnly = $command.Verb -in 'Get', 'Wait' -or $command.Name -like '*onnect-ApusCluster' -or $command.Name -eq 'Test-ApusVMFirewall'
        $problems = @(
            if ($command.Verb -notin $verbs) { 'unapproved verb' }
            if (-not $help.examples.example) { 'no example' }
            if (-not $isReadOnly -and -not $command.Parameters['WhatIf']) { 'no -WhatIf' }
            foreach ($parameter in $help.parameters.parameter) {
                if (-not $parameter.description -and $parameter.name -notin 'WhatIf', 'Confirm') { "no help for -$($parameter.name)" }
            })
        if ($problems) { throw "${command}: $($problems -join ', ')" }
    }
}

Test-Case 'Each cmdlet that deletes something asks first' {
    # These cmdlets destroy nothing that the user cannot create again.
    $harmless = '^(Get|Test|Wait|New|Add|Set|Connect|Disconnect|Move|Suspend|Resume|Save|Restart|Update|Sync|Backup|Checkpoint)-', '^(Start|Stop|Restore)-ApusVM$',
        '^Stop-Apus(Task|VMFailover)$', '^Export-ApusBackupKey$', '^Invoke-ApusApi$', '^Remove-ApusVM(DvdDrive|NetworkAdapter)$',
        '-ApusVMTPM$' -join '|'
    foreach ($command in $commands | Where-Object Name -NotMatch $harmless) {
        $isHigh = [Management.Automation.CommandMetadata]::new($command).ConfirmImpact -eq 'High'
        $asks = $isHigh -or $command.Definition -match 'ShouldContinue'
        if (-not $asks -or -not $command.Parameters['Force']) { throw "$command must ask for confirmation, and needs -Force." }
    }
}

Test-Case 'A number, $null or an empty name is rejected before any request' {
    $mock = Start-MockNode
    $null = Connect-ApusCluster $mock.Url -Fingerprint $mock.Fingerprint -Token (ConvertTo-SecureString token -AsPlainText)
    $count = $mock.Requests.Count
    Assert-Failure invalid 'in quotes' { Remove-ApusVM 007 -Force }
    Assert-Failure invalid 'in quotes' { Remove-ApusVM web, 1e3 -Force }
    Assert-Failure invalid 'in quotes' { 007 | Stop-ApusVM }
    Assert-Failure invalid 'in quotes' { Remove-ApusVMCheckpoint 0x10 before -Force }
    Assert-Failure invalid 'in quotes' { Set-ApusVM web -Tag shop, 2d }
    Assert-Failure invalid '-Tag has no value' { Set-ApusVM web -Tag $null }
    Assert-Failure invalid '-Tag has no value' { Set-ApusVM web -Tag (& {}) }
    Assert-Failure invalid '-PossibleOwner has no value' { Set-ApusVM web -PossibleOwner $null }
    Assert-Failure invalid '-AntiAffinityClassName has no value' { Set-ApusVM web -AntiAffinityClassName $null }
    Assert-Failure invalid '-RecoveryHistory has no value' { Enable-ApusVMReplication web -RecoveryHistory $null }
    Assert-Failure invalid 'empty name' { Set-ApusRuleSet web -Tag '' }
    Assert-Equal $mock.Requests.Count $count
    $mock.Listener.Stop()
}

Test-Case 'The examples in the help and the manual use existing parameters' {
    $examples = @(
        $commands | ForEach-Object { $_.ScriptBlock.Ast.GetHelpContent().Examples }
        (Select-String -Path "$env:APUS_CHECKOUT/Docs/*.md" -AllMatches '(?<=`)\w+-Apus[^`]+(?=`)|^ {4}\w+-Apus.+').Matches.Value -replace '\\\|', '|')
    foreach ($example in $examples) { Assert-Equal (Find-BindingProblem ([Parser]::ParseInput($example, [ref] $null, [ref] $null))) '' }
}

# An object of each output type. The VM is stopped, so its conversion needs no request.
$samples = & (Get-Module Apus) {
    $vmDefinition = @{ id = [guid]::Empty; tags = 'a', 'b'; disks = @(@{ name = 'root' }); cdroms = @(@{}); interfaces = @(@{ name = 'lan' }) }
    $vm = @{ state = 'stopped'; machine = @{ definition = $vmDefinition; extents = @{} } } | ConvertTo-Output VM
    foreach ($type in $script:OutputTypes.Keys -ne 'VM') { @{ id = [guid]::Empty; tests = @(@{}); changes = @(@{}) } | ConvertTo-Output $type }
    @($vm) + $vm.HardDrives + $vm.DvdDrives + $vm.NetworkAdapters
}

Test-Case 'Each output type has a table view of existing properties' {
    $views = ([xml] (Get-Content -Raw "$moduleDirectory/Apus.Format.ps1xml")).Configuration.ViewDefinitions.View
    foreach ($sample in $samples) {
        $view = $views | Where-Object Name -eq $sample.PSObject.TypeNames[0]
        $columns = [regex]::Matches($view.OuterXml, '(?<=<PropertyName>|\$_\.)\w+').Value
        if (-not $columns) { throw "$($sample.PSObject.TypeNames[0]) has no table view." }
        Assert-Equal ($columns | Where-Object { $_ -notin $sample.PSObject.Properties.Name }) ''
    }
}

Test-Case 'No property of an output type is exported as the name of its type' {
    foreach ($sample in $samples + [Apus.Connection]::new()) { Assert-Readable $sample }
}

Test-Case 'The state Stopped equals Off, and stays Stopped as text' {
    $vm = $samples | Where-Object { $_.PSObject.TypeNames[0] -eq 'Apus.VM' }
    Assert-Equal (($vm.State -eq 'Off'), ($vm.State -ne 'off'), [bool] ($vm | Where-Object State -eq Off)) 'True False True'
    Assert-Equal (($vm.State -eq 'Stopped'), ('Stopped' -eq $vm.State), ($vm.State -in 'Saved', 'Stopped')) 'True True True'
    Assert-Equal (($vm.State -eq 'Running'), ($vm.State -eq 'Nonsense'), ([Apus.VMState]::Running -eq 'Off')) 'False False False'
    Assert-Equal ($vm | Select-Object State, Tags | ConvertTo-Json -Compress) '{"State":"Stopped","Tags":["a","b"]}'
    Assert-Equal ([Apus.Values]::ToState('hibernating', $null), [Apus.Values]::ToState('io-error', $null)) 'Unknown IoError'
}

Test-Case 'Messages of a node name parameters and cmdlets' {
    $mock = Start-MockNode
    $null = Connect-ApusCluster $mock.Url -Fingerprint $mock.Fingerprint -Token (ConvertTo-SecureString token -AsPlainText)
    function Assert-Message([string] $Text, [string] $Expected, [scriptblock] $Command) {
        $mock.Errors['GET /v1/machines/web'] = @{ code = 'refused'; message = $Text } | ConvertTo-Json
        Assert-Equal "$(& $Command 2>&1)" $Expected
    }
    $ErrorActionPreference = 'Continue'
    $note = "`nThe module has no equivalent of {0}. Use the apus command line on a node."
    Assert-Message 'Stop it with: apus vm stop 007 --force' "Stop it with: Stop-ApusVM '007' -TurnOff" { Start-ApusVM web }
    Assert-Message 'Use `apus vm delete-disk web data`, or wait.' 'Use Remove-ApusVMHardDiskDrive web data -Delete, or wait.' { Start-ApusVM web }
    Assert-Message 'Select a node with --to, or use --quick.' 'Select a node with -Node, or use -MigrationType Quick.' { Move-ApusVM web }
    Assert-Message 'Use --force.' 'Use -TurnOff.' { Stop-ApusVM web }
    Assert-Message 'Use --force.' "Use --force.$($note -f '--force')" { Start-ApusVMFailover web -Force }
    Assert-Message 'Run: apus vm encrypt web' "Run: apus vm encrypt web$($note -f 'this apus command')" { Start-ApusVM web }
    Assert-Message 'memory: is too small.' '-MemoryStartupBytes: is too small.' { Set-ApusVM web -MemoryStartupBytes 1MB }
    Assert-Message 'memory: is too small.' '-MemoryBytes: is too small.' { Set-ApusVM web -MemoryBytes 1MB }
    Assert-Message 'vcpus: 0 vCPUs is wrong.' 'Column ProcessorCount: 0 vCPUs is wrong.' { "Name,ProcessorCount`nweb,0" | ConvertFrom-Csv | Set-ApusVM }
    Assert-Message 'web: "see: apus vm list" is text.' 'web: "see: apus vm list" is text.' { Set-ApusVM web -Notes a }
    $mock.Listener.Stop()
}

Test-Case 'Each cmdlet that a message recommends exists, with its parameters' {
    foreach ($template in & (Get-Module Apus) { $script:CmdletsForCommands.Values }) {
        $tree = [Parser]::ParseInput(($template -replace ' or ', '; ') -f ('first', 'second'), [ref] $null, [ref] $null)
        Assert-Equal (Find-BindingProblem $tree) ''
    }
    $parameters = $commands.Parameters.Keys
    $named = & (Get-Module Apus) { $script:ArgumentsForOptions.Values + $script:ParametersForFields.Values } | ForEach-Object { $_ -replace ' .*' }
    Assert-Equal ($named | Where-Object { $_ -notin $parameters }) ''
}

Test-Case 'Get-ApusEvent reads further pages, and stops at -Newest or at an event ID' {
    # A function in the module's scope takes the place of the node, which has the events 1 to 6,000.
    $module = Get-Module Apus
    $original = & $module { ${function:Invoke-Route} }
    . $module {
        function Invoke-Route($Route, $Body) {
            $newestId = if ($Body.before) { $Body.before - 1 } else { 6000 }
            for ($id = $newestId; $id -gt 0 -and $id -gt $newestId - $Body.limit; $id--) {
                @{ id = $id; severity = if ($id % 1000) { 'information' } else { 'error' } }
            }
        }
    }
    Assert-Equal (Get-ApusEvent -Newest 2).Id '5999 6000'
    Assert-Equal (Get-ApusEvent -After 5400).Id (5401..6000)
    Assert-Equal (Get-ApusEvent -Severity Error).Id '1000 2000 3000 4000 5000 6000'
    Assert-Equal (Get-ApusEvent -Severity Error -Newest 2).Id '5000 6000'
    Assert-Failure invalid 'not a time' { Get-ApusEvent -After yesterday }
    . $module { param($original) ${function:Invoke-Route} = $original } $original
}
