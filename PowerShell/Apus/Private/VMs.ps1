# The operations on VMs that several cmdlets share.

# Returns the VMs of a node, a volume, a network, a rule set or a backup plan, or else the VMs that the value selects.
function Find-VMOrMembers($Source) {
    $sourceType = Get-OutputType $Source
    if ($sourceType -notin 'Node', 'Volume', 'Network', 'RuleSet', 'BackupPlan') { return Find-Object VM $Source }
    $container = Find-OneObject $sourceType $Source
    foreach ($reference in Find-Object VM '*') {
        $vmStatus = $reference.Reply
        if ($sourceType -eq 'Node') { if ($vmStatus.owner -eq $container.Name) { $reference } }
        elseif ($container.VMs.Contains($reference.Identifier)) { $reference }
    }
}

# Runs a script block for the output object of each selected VM, which it receives in $_.
function Invoke-ForVMObject([Management.Automation.PSCmdlet] $Cmdlet, [object[]] $Selectors, [scriptblock] $ObjectBody) {
    foreach ($selector in $Selectors) {
        Invoke-Cmdlet $Cmdlet -Using $selector.Cluster { (Find-Object VM $selector).Reply | ConvertTo-Output VM | ForEach-Object $ObjectBody }
    }
}

# Returns the VM in its current state, if the user has specified -PassThru.
function Write-PassThru($PassedVM) {
    if (Get-Argument PassThru) { (Find-Object VM $PassedVM).Reply | ConvertTo-Output VM }
}

# Runs a power operation for each selected VM. A VM that is in one of the target states already gets a warning instead of an error.
function Invoke-PowerOperation([Management.Automation.PSCmdlet] $Cmdlet, [object[]] $Selectors, [string] $PowerAction,
    [Apus.VMState[]] $TargetStates, [scriptblock] $Operation) {
    $findWarning = {
        $currentState = Get-VMState (Find-Object VM $item)
        if ($currentState -in $TargetStates) { "$($item.Name) is already $("$currentState".ToLowerInvariant())." }
    }
    Invoke-ForEach $Cmdlet VM $Selectors $PowerAction -ItemPreview { Write-NodeWarning (& $findWarning) } {
        Invoke-Idempotent $Operation $findWarning
        Write-PassThru $item
    }
}

function Get-VMState([Apus.VMReference] $Reference) {
    $vmStatus = $Reference.Reply
    [Apus.Values]::ToState($vmStatus.state, $vmStatus.savedAt)
}

# How long Stop-ApusVM -Force waits for the guest, as Stop-VM does.
$script:ShutdownSeconds = 300

# Shuts down a VM, and powers it off if its guest cannot or does not shut down.
function Stop-VMWithForce([Apus.VMReference] $Reference) {
    $watch = [Diagnostics.Stopwatch]::StartNew()
    do {
        try { $null = Invoke-Route 'POST /v1/machines/{name}/stop' $Reference.Identifier -Body @{ force = $false }; return } catch [Apus.ApiException] {
            $rejection = $_.Exception
        }
        $isPaused = $rejection.Code -eq 'refused' -and (Get-VMState (Find-Object VM $Reference)) -in 'Paused', 'IoError'
        if (-not $isPaused -and $rejection.Code -ne 'timeout') { throw $rejection }
    } until ($isPaused -or $watch.Elapsed.TotalSeconds -ge $script:ShutdownSeconds)
    $null = Invoke-Route 'POST /v1/machines/{name}/stop' $Reference.Identifier -Body @{ force = $true }
    Write-CmdletWarning "$($Reference.Name) was powered off, because its guest $(if ($isPaused) { 'was paused' } else { 'did not shut down' })."
}

# Returns the request for the arguments of Move-ApusVM.
function New-MigrationRequest([Apus.VMReference] $Reference) {
    $destination = ConvertTo-Name $Node
    if (-not $destination) {
        $bestNode = Invoke-Route 'GET /v1/machines/{name}/best-node' $Reference.Identifier
        $destination = $bestNode.node
    }
    $migrationOrder = @{
        vm = $Reference.Identifier; destination = $destination; kind = ConvertTo-Name $MigrationType; maxBlackoutMilliseconds = $MaximumDowntimeMs
        autoConverge = $true; postCopy = $PostCopy; compression = Get-Argument Compress; bandwidthBitsPerSecond = Get-Argument MaximumBandwidth
    }
    $migrationOrder
}

function Find-Checkpoint([Apus.VMReference] $OwnerVM, [string] $Wanted, [switch] $IsLiteral) {
    $checkpoints = Invoke-Route 'GET /v1/machines/{name}/snapshots' $OwnerVM.Identifier |
        ConvertTo-Output Checkpoint @{ VMName = $OwnerVM.Name; VMId = $OwnerVM.Id }
    $found = Select-Named $checkpoints $Wanted -IsLiteral:$IsLiteral
    if ($found -or (-not $IsLiteral -and [WildcardPattern]::ContainsWildcardCharacters($Wanted))) { return $found }
    throw (New-Failure 'not-found' "$($OwnerVM.Name) has no checkpoint $Wanted. See: Get-ApusVMCheckpoint")
}

# Runs a script block for each checkpoint that an object, a row, or a VM and -Name select. The block receives $item and $ownerVM.
function Invoke-ForCheckpoint([Management.Automation.PSCmdlet] $Cmdlet, [object[]] $Selectors, [string] $CheckpointAction,
    [scriptblock] $CheckpointBody, [switch] $AllowsWildcards) {
    foreach ($selector in $Selectors) {
        foreach ($ownerVM in @(Get-Selection $Cmdlet VM (, $selector))) {
            $checkpoints = @(Invoke-Cmdlet $Cmdlet -Using $ownerVM.Cluster -Target $ownerVM.Name {
                    $checkpointName = Get-PartName Name Checkpoint $selector
                    if (-not $checkpointName) { throw (New-Failure 'invalid' "Specify the checkpoint of $($ownerVM.Name) with -Name.") }
                    Find-Checkpoint $ownerVM $checkpointName -IsLiteral:(-not ($AllowsWildcards -and (Get-Argument Name)))
                })
            foreach ($item in $checkpoints) {
                $request = @{ Target = "$($item.VMName)/$($item.Name)"; Using = $item.Cluster; Selected = @{ VMName = $item; Name = $null } }
                Invoke-Cmdlet $Cmdlet $CheckpointBody -Action $CheckpointAction @request
            }
        }
    }
}

# Returns the replication status of one VM, with the name that the user has given it.
function Select-Replication([Apus.VMReference] $Reference) {
    process {
        if ($_.VMName -ne $Reference.Identifier) { return }
        $_.VMName = $Reference.Name
        $_
    }
}

# A site failover responds with HTTP 200 and a result for each VM, even if it has failed.
function Receive-FailoverResult([Parameter(ValueFromPipeline)] $siteFailoverResult) {
    process {
        Write-NodeWarning $siteFailoverResult.warnings
        if ($siteFailoverResult.problem) { throw (New-Failure 'failed' $siteFailoverResult.problem) }
        $siteFailoverResult | ConvertTo-Output Failover @{ VMName = $item.Name }
    }
}
