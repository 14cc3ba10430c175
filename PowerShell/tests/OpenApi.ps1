# Compares the module's source with an OpenAPI document. PowerShell/README.md describes the conventions that this relies on.
using namespace System.Management.Automation.Language

# Returns the alternatives of a schema. An array stands for its elements, as it does in PowerShell's member access.
function Resolve-Schema($Schema) {
    if (-not $Schema) { return }
    if ($Schema['$ref']) { Resolve-Schema $document.components.schemas[$Schema['$ref'].Split('/')[-1]] }
    elseif ($Schema['items']) { Resolve-Schema $Schema['items'] }
    elseif ($Schema['oneOf']) { foreach ($alternative in $Schema['oneOf']) { Resolve-Schema $alternative } }
    else { $Schema }
}

function Get-FieldSchema($Schemas, [string] $Field, [Ast] $Place) {
    $found = @(foreach ($schema in $Schemas) { if ($schema['properties']) { Resolve-Schema $schema['properties'][$Field] } })
    if (-not $found) { $problems.Add("line $($Place.Extent.StartLineNumber): unknown field $Field") }
    $found
}

# Returns the schemas of an expression such as $vmStatus.machine, or nothing if its variable is not named after a schema.
function Get-ExpressionSchema([Ast] $Expression) {
    if ($Expression -is [VariableExpressionAst]) { return Resolve-Schema $schemasByVariable[$Expression.VariablePath.UserPath] }
    if ($Expression -isnot [MemberExpressionAst] -or $Expression -is [InvokeMemberExpressionAst]) { return }
    $owner = Get-ExpressionSchema $Expression.Expression
    if ($owner) { Get-FieldSchema $owner $Expression.Member.Value $Expression }
}

# Checks the keys of the outermost hashtable literals in an expression.
function Test-Literal([Ast] $Expression, $Schemas, [switch] $IsComplete) {
    $end = 0
    foreach ($table in $Expression.FindAll({ $args[0] -is [HashtableAst] }, $true)) {
        if ($table.Extent.StartOffset -lt $end) { continue }
        $end = $table.Extent.EndOffset
        foreach ($pair in $table.KeyValuePairs) {
            $field = Get-FieldSchema $Schemas $pair.Item1.Value $pair.Item1
            if ($field) { Test-Literal $pair.Item2 $field -IsComplete }
        }
        if (-not $IsComplete) { continue }
        foreach ($required in @($Schemas)[0]['required']) {
            if ($required -cnotin $table.KeyValuePairs.Item1.Value) { $problems.Add("line $($table.Extent.StartLineNumber): missing field $required") }
        }
    }
}

function Get-Operation([string] $Route, [Ast] $Place) {
    $method, $path = $Route -split ' '
    $operation = if ($document.paths[$path]) { $document.paths[$path][$method.ToLowerInvariant()] }
    if (-not $operation) { $problems.Add("line $($Place.Extent.StartLineNumber): unknown route $Route") }
    $operation
}

function Test-RouteCall([CommandAst] $Call) {
    $elements = $Call.CommandElements
    $operation = Get-Operation $elements[1].Value $Call
    if (-not $operation) { return }
    $place = "line $($Call.Extent.StartLineNumber)"
    $body = for ($index = 0; $index -lt $elements.Count; $index++) { if ($elements[$index].ParameterName -eq 'Body') { $elements[$index + 1] } }
    $request = if ($operation['requestBody']) { Resolve-Schema $operation.requestBody.content['application/json'].schema }
    if ([bool] $body -ne [bool] $request) { $problems.Add("${place}: wrong request body") }
    elseif ($body -is [HashtableAst]) { Test-Literal $body $request -IsComplete }
    elseif ($body -and (Get-ExpressionSchema $body) -ne $request) { $problems.Add("${place}: $body is not named after the request") }

    # The reply goes to ConvertTo-Output or to a variable, which must be named after its schema.
    $pipeline = $Call.Parent
    $next = $pipeline.PipelineElements[1]
    $variable = if ($next -and $next.GetCommandName() -eq 'ConvertTo-Output') { $outputVariables[$next.CommandElements[1].Value] }
    elseif ($next -and $next.GetCommandName() -ne 'Select-Object') { 'null' }
    elseif ($pipeline.Parent -is [AssignmentStatementAst]) { $pipeline.Parent.Left.VariablePath.UserPath }
    elseif ($pipeline.Parent -is [ForEachStatementAst]) { $pipeline.Parent.Variable.VariablePath.UserPath }
    if ($variable -eq 'null') { return }
    $replies = foreach ($content in $operation.responses['200'].content.Values) { Resolve-Schema $content.schema }
    if (-not $variable -or (Resolve-Schema $schemasByVariable[$variable]) -notin $replies) {
        $problems.Add("${place}: `$$variable is not named after the reply")
    }
}

# Returns a message for each route and field in a script that the document lacks.
function Find-ApiProblem([string] $Text, [Collections.IDictionary] $document) {
    $problems = [Collections.Generic.List[string]]::new()
    $schemasByVariable = @{}
    foreach ($entry in $document.components.schemas.GetEnumerator()) {
        if ($entry.Value['properties']) { $schemasByVariable[$entry.Key] = $entry.Value }
    }
    $outputVariables = @{}
    foreach ($type in (& (Get-Module Apus) { $script:OutputTypes }).GetEnumerator()) {
        $outputVariables[$type.Key] = $type.Value.Ast.ParamBlock.Parameters[0].Name.VariablePath.UserPath
    }
    $tree = [Parser]::ParseInput($Text, [ref] $null, [ref] $null)
    foreach ($node in $tree.FindAll({ $true }, $true)) {
        if ($node -is [MemberExpressionAst]) {
            if ($node.Parent -isnot [MemberExpressionAst] -or $node.Parent -is [InvokeMemberExpressionAst]) { $null = Get-ExpressionSchema $node }
        } elseif ($node -is [AssignmentStatementAst]) {
            if ($node.Right -isnot [CommandExpressionAst]) { continue }
            $schemas = Get-ExpressionSchema $node.Left
            if ($schemas) { Test-Literal $node.Right $schemas }
        } elseif ($node -is [CommandAst]) {
            $name = $node.GetCommandName()
            if ($name -eq 'Invoke-Route') { Test-RouteCall $node }
            elseif ($name -eq 'Send-NodeRequest' -and $node.CommandElements[2].Value) {
                $null = Get-Operation "$($node.CommandElements[2].Value) $($node.CommandElements[3].Value)" $node
            } elseif ($name -eq 'Merge-Field' -and ($schemas = Get-ExpressionSchema $node.CommandElements[1])) {
                Test-Literal $node.CommandElements[2] $schemas
            }
        }
    }
    $problems
}
