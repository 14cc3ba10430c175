# The behavior that all cmdlets share: preferences, the connection, confirmation and errors.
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

# The parameters that control how a cmdlet runs. All others are settings.
$script:ControlParameters = @([Management.Automation.PSCmdlet]::CommonParameters) +
    'WhatIf', 'Confirm', 'Cluster', 'Force', 'AcceptLoss', 'PassThru', 'AsJob'

# Runs the body of a cmdlet with a connection, and writes a failure as a non-terminating error.
#   -Target, -Action  Asks for confirmation first. With -WhatIf, only -PreviewBody runs. With -AsJob, the body runs in a job.
#   -Row              The object from the pipeline, whose columns can be arguments.
#   -Selected         The arguments that select the object in a job, instead of those of the user. A null value removes one.
function Invoke-Cmdlet([Management.Automation.PSCmdlet] $Cmdlet, [scriptblock] $CmdletBody, [string] $Target, [string] $Action, $Using,
    [scriptblock] $PreviewBody, $Row, [hashtable] $Selected = @{}) {
    # A function in a module does not inherit the preferences of the script that calls it, not even those of -WhatIf.
    foreach ($preference in $script:Preferences.GetEnumerator()) {
        if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey($preference.Value)) { continue }
        $ExecutionContext.SessionState.PSVariable.Set($preference.Key, $Cmdlet.SessionState.PSVariable.GetValue($preference.Key))
    }
    if ($Cmdlet.MyInvocation.BoundParameters['Force'] -and -not $Cmdlet.MyInvocation.BoundParameters.ContainsKey('Confirm')) {
        $ConfirmPreference = 'None'
    }
    $connection = $Using -as [Apus.Connection]
    if (-not $connection) { $connection = $Cmdlet.MyInvocation.BoundParameters['Cluster'] }
    if (-not $connection) { $connection = $script:DefaultConnection }
    # The output is written outside the try block, which would otherwise catch the errors of later commands in the pipeline.
    $cmdletOutput = [Collections.Generic.List[object]]::new()
    $cmdletFailure = $null
    try {
        if (-not $connection) { throw (New-Failure 'signed-out' 'You are not connected to a cluster. Run Connect-ApusCluster.') }
        Assert-Argument
        if ($null -ne $Row) { Assert-Row $Row }
        if ($null -ne $Row -and (Get-RowColumn $Row).Count) {
            $CmdletBody = { Invoke-WithRow $Row }
        } elseif ($Action) {
            if (-not (Confirm-Action $Target $Action (Get-SettingText) $PreviewBody)) { return }
            if ($Cmdlet.MyInvocation.BoundParameters['AsJob']) { $CmdletBody = { Start-CmdletJob "${Action}: $Target" $Selected } }
        }
        & $CmdletBody | . { process { $cmdletOutput.Add($_) } }
    } catch [Apus.ApiException] { $cmdletFailure = ConvertTo-CmdletFailure $_.Exception }
    $cmdletOutput
    if (-not $cmdletFailure) { return }
    $errorCategory = $script:ErrorCategories[$cmdletFailure.Code]
    if (-not $errorCategory) { $errorCategory = 'NotSpecified' }
    $Cmdlet.WriteError([Management.Automation.ErrorRecord]::new($cmdletFailure, $cmdletFailure.Code, $errorCategory, $Target))
}

# Returns the objects that names, wildcards, rows or objects select. An object keeps the connection that returned it.
function Get-Selection([Management.Automation.PSCmdlet] $Cmdlet, [string] $Kind, [object[]] $Selectors) {
    foreach ($selector in $Selectors) { Invoke-Cmdlet $Cmdlet { Find-Object $Kind $selector } -Using $selector.Cluster }
}

# Runs a script block for each selected object, which it receives in $item. A failure does not stop the remaining objects.
function Invoke-ForEach([Management.Automation.PSCmdlet] $Cmdlet, [string] $Kind, [object[]] $Selectors, [string] $ItemAction,
    [scriptblock] $ItemBody, [scriptblock] $ItemPreview) {
    foreach ($selector in $Selectors) {
        if ((Get-RowColumn $selector).Count) { Invoke-Cmdlet $Cmdlet -Row $selector; continue }
        foreach ($item in @(Get-Selection $Cmdlet $Kind (, $selector))) {
            $jobSelection = if ($Cmdlet.MyInvocation.BoundParameters['AsJob']) { @{ (Get-PipelineParameter) = $item } } else { @{} }
            Invoke-Cmdlet $Cmdlet $ItemBody -Target $item.Name -Action $ItemAction -Using $item.Cluster -PreviewBody $ItemPreview -Selected $jobSelection
        }
    }
}

# Asks for confirmation, and returns whether to continue. With -WhatIf, it runs a check that fails if the cluster would reject the change.
function Confirm-Action([string] $ConfirmedTarget, [string] $ConfirmedAction, [string[]] $Details, [scriptblock] $Check) {
    if ($Details) { $ConfirmedAction += " ($($Details -join '; '))" }
    if ($Cmdlet.ShouldProcess("$ConfirmedTarget on $connection", $ConfirmedAction)) { return $true }
    if ($WhatIfPreference -and $Check) { $null = & $Check }
    $false
}

# Describes the settings among the arguments. It omits those that can contain a secret.
function Get-SettingText {
    foreach ($argument in $Cmdlet.MyInvocation.BoundParameters.GetEnumerator()) {
        if ($argument.Key -in $script:ControlParameters -or $argument.Key -in 'Name', 'Path', 'Repository', 'Body', 'Method', 'Definition',
            'SshKey', 'Credential', 'JoinToken', 'Validation' -or $argument.Key -eq (Get-PipelineParameter)) { continue }
        $shown = foreach ($element in $argument.Value) {
            if ($argument.Key -like '*Bytes') { [Apus.Values]::ToSizeText($element) } elseif ($element.Name) { $element.Name } else { $element }
        }
        "$($argument.Key): $($shown -join ', ')"
    }
}

# Write-Warning in a nested function does not reach the -WarningVariable of the cmdlet.
function Write-CmdletWarning([string] $WarningText) { $Cmdlet.WriteWarning($WarningText) }

# For -WhatIf: fails if an object of the kind has the name in -Name.
function Assert-NewName([string] $NewKind) {
    if (-not (Select-Named (& $script:Kinds[$NewKind].List) (Get-Argument Name) -IsLiteral)) { return }
    throw (New-Failure 'refused' "-Name: The $($script:Kinds[$NewKind].Noun) $(Get-Argument Name) already exists. Choose another name.")
}

# For -WhatIf: fails if VMs use the object in $item.
function Assert-Unused([object[]] $UsingVMs) {
    if ($UsingVMs) { throw (New-Failure 'refused' "$($item.Name) cannot be removed, because these VMs use it: $($UsingVMs -join ', ')") }
}

# Warns about the protections that the node would require the cmdlet to accept.
function Show-Loss($protectionImpactRequest) {
    $protectionImpact = Invoke-Route 'POST /v1/cluster/backups/impact' -Body $protectionImpactRequest
    Write-Loss $protectionImpact.losses
}

function Write-Loss([object[]] $Losses) {
    foreach ($protectionLoss in $Losses) { Write-NodeWarning "$($protectionLoss.message) This requires -AcceptLoss $($protectionLoss.protection)." }
}

# Sends a request that changes the state of an object. If the node rejects it because the object has that state already,
# it writes the warning that $FindWarning returns. The node decides first, because a stopped VM may be about to start.
function Invoke-Idempotent([scriptblock] $Transition, [scriptblock] $FindWarning) {
    try { $null = & $Transition } catch [Apus.ApiException] {
        $rejection = $_.Exception
        if ($rejection.Code -ne 'refused') { throw $rejection }
        $stateWarning = & $FindWarning
        if (-not $stateWarning) { throw $rejection }
        Write-CmdletWarning $stateWarning
    }
}
