# Checks the module without a cluster: its syntax, exports and help, and the names in the manual.
using namespace System.Management.Automation.Language
. "$PSScriptRoot/Support.ps1"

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
    foreach ($file in Get-ChildItem "$moduleDirectory/*.cs") {
        Add-Type -TypeDefinition ((Get-Content -Raw $file) -replace 'namespace Apus', 'namespace CSharp5') -CompilerOptions '-langversion:5'
    }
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
        '^Stop-Apus(Task|VMFailover)$', '^Export-ApusBackupKey$', '^Invoke-ApusApi$' -join '|'
    foreach ($command in $commands | Where-Object Name -NotMatch $harmless) {
        $isHigh = [Management.Automation.CommandMetadata]::new($command).ConfirmImpact -eq 'High'
        $asks = $isHigh -or $command.Definition -match 'ShouldContinue'
        if (-not $asks -or -not $command.Parameters['Force']) { throw "$command must ask for confirmation, and needs -Force." }
    }
}

Test-Case 'A number, $null or an empty name is rejected before any request' {
    . "$PSScriptRoot/MockNode.ps1"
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
    foreach ($example in $examples) {
        $tree = [Parser]::ParseInput($example, [ref] $null, [ref] $null)
        foreach ($call in $tree.FindAll({ $args[0] -is [CommandAst] -and $args[0].GetCommandName() -like '*-Apus*' }, $true)) {
            $errors = [StaticParameterBinder]::BindCommand($call, $true).BindingExceptions.Values.BindingException.Message
            if ($errors) { throw "${call}: $errors" }
        }
    }
}

Test-Case 'Each output type has a table view of existing properties' {
    $views = ([xml] (Get-Content -Raw "$moduleDirectory/Apus.Format.ps1xml")).Configuration.ViewDefinitions.View
    foreach ($type in (& (Get-Module Apus) { $script:OutputTypes }).GetEnumerator()) {
        $view = $views | Where-Object Name -eq "Apus.$($type.Key)"
        $properties = (& $type.Value @{ id = [guid]::Empty; machine = @{ definition = @{ id = [guid]::Empty } } }).Keys
        $columns = [regex]::Matches($view.OuterXml, '(?<=<PropertyName>|\$_\.)\w+').Value
        if (-not $columns) { throw "Apus.$($type.Key) has no table view." }
        Assert-Equal ($columns | Where-Object { $_ -notin $properties }) ''
    }
}
