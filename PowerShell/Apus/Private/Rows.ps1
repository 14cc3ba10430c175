# Binds the columns of a row, such as one from Import-Csv, to the parameters of a cmdlet.
# ValueFromPipelineByPropertyName cannot do this for optional parameters: it would bind empty cells, reject "False" and "a, b",
# and apply the old properties of a piped VM as new settings.

# The parameters that select a part of a VM. Get-PartName reads their columns.
$script:PartParameters = 'DiskName', 'AdapterName', 'Number'

# Whether a value is an object that this module has not returned.
function Test-Row($Value) {
    $null -ne $Value -and $Value -isnot [string] -and $Value -isnot [ValueType] -and -not (Get-OutputType $Value)
}

# Returns the type of an object of this module without its prefix, also after a copy through a job or a file.
function Get-OutputType($Value) {
    if ($Value.PSObject.TypeNames[0] -match '^(Deserialized\.)?Apus\.(\w+?)(Reference)?$') { $Matches[2] }
}

# Rejects a row whose columns the cmdlet cannot read.
function Assert-Row($Value) {
    if ($Value -is [Collections.IDictionary]) { throw (New-Failure 'invalid' 'A hashtable is not a row. Convert it with [pscustomobject].') }
    # PowerShell converts any object to the text of -Name, if the object has no such property.
    $nameParameter = $Cmdlet.MyInvocation.MyCommand.Parameters['Name']
    if ($Value -is [string] -or $Value -is [ValueType] -or $nameParameter.ParameterType -ne [string]) { return }
    $boundName = $Cmdlet.MyInvocation.BoundParameters['Name']
    if ($boundName -and $boundName -eq "$Value") {
        throw (New-Failure 'invalid' "The row has no column Name. Its columns are: $($Value.PSObject.Properties.Name -join ', ')")
    }
}

# Returns the columns of a row that supply further arguments, by the name of their parameter.
function Get-RowColumn($Value) {
    $columns = @{}
    if ($Value -is [string] -or -not (Test-Row $Value)) { return $columns }
    $verb = (Get-CmdletName).Split('-')[0]
    if ($verb -notin 'New', 'Add', 'Set', 'Move', 'Connect', 'Checkpoint', 'Enable') { return $columns }
    $bound = $Cmdlet.MyInvocation.BoundParameters
    $ignored = $script:ControlParameters + $script:PartParameters + 'Name', 'Definition', 'Credential' + (Get-PipelineParameter)
    # An old inventory must not undo other changes when it only selects the objects for one setting.
    if ($verb -eq 'Set' -and @($bound.Keys | Where-Object { $_ -notin $ignored })) { return $columns }
    foreach ($parameter in $Cmdlet.MyInvocation.MyCommand.Parameters.Values) {
        if ($parameter.Name -in $ignored -or $bound.ContainsKey($parameter.Name)) { continue }
        foreach ($spelling in @($parameter.Name) + $parameter.Aliases) {
            $column = $Value.PSObject.Properties[$spelling]
            if ($column -and "$($column.Value)".Trim()) { $columns[$parameter.Name] = $column; break }
        }
    }
    $columns
}

# Calls the cmdlet again with the columns of a row as arguments, so that PowerShell validates them.
function Invoke-WithRow($Value) {
    $rowArguments = Get-OwnArgument
    $pipelineParameter = Get-PipelineParameter
    if ($pipelineParameter -and $rowArguments[$pipelineParameter] -isnot [string]) { $rowArguments[$pipelineParameter] = $Value }
    # Get-TypedParameter reads this variable.
    $RowColumns = Get-RowColumn $Value
    foreach ($entry in $RowColumns.GetEnumerator()) {
        $rowArguments[$entry.Key] = ConvertFrom-Cell $entry.Value $Cmdlet.MyInvocation.MyCommand.Parameters[$entry.Key]
    }
    try {
        & (Get-CmdletName) @rowArguments -ErrorAction Stop -WarningAction Continue 3>&1 |
            ForEach-Object { if ($_ -is [Management.Automation.WarningRecord]) { Write-CmdletWarning $_.Message } else { $_ } }
    } catch [Management.Automation.ParameterBindingException] {
        throw (New-Failure 'invalid' "The row of $($Value.VMName, $Value.Name -ne $null | Select-Object -First 1) is not valid. $($_.Exception.Message)")
    }
}

# Converts the text of a cell to a Boolean value or a list, if the parameter needs one.
function ConvertFrom-Cell($Column, [Management.Automation.ParameterMetadata] $Parameter) {
    $cell = $Column.Value
    if ($cell -isnot [string]) { return , $cell }
    if ($Parameter.ParameterType -in [bool], [switch]) {
        if ($cell.Trim() -in 'True', 'Yes', '1') { return $true }
        if ($cell.Trim() -in 'False', 'No', '0') { return $false }
        throw (New-Failure 'invalid' "Column $($Column.Name): `"$cell`" is not valid. Use True or False.")
    }
    if (-not $Parameter.ParameterType.IsArray) { return $cell }
    $separator = if ($Parameter.Name -in 'Rule', 'SshKey') { '\n' } else { '[,;\n]' }
    , @(@(($cell -split $separator).Trim()) -ne '')
}
