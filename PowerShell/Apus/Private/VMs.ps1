# The operations on VMs that several cmdlets share.

# Returns the fields of a reply with some of them changed. A null value keeps a field, and an empty string removes it.
function Merge-Field($Original, [hashtable] $Changes) {
    $merged = [ordered] @{}
    foreach ($property in $Original.PSObject.Properties) { $merged[$property.Name] = $property.Value }
    foreach ($change in $Changes.GetEnumerator()) {
        if ($change.Value -is [string] -and $change.Value -eq '') { $merged.Remove($change.Key) }
        elseif ($null -ne $change.Value) { $merged[$change.Key] = $change.Value }
    }
    $merged
}

# Changes the definition and the policy of a VM in one request, which fails if another user has changed them in the meantime.
function Edit-VM($EditedVM, [scriptblock] $EditDefinition, [scriptblock] $EditPolicy, [switch] $PassThru) {
    $vmStatus = Invoke-Route 'GET /v1/machines/{name}' $EditedVM.Name
    $vmDefinition = $vmStatus.planned
    if (-not $vmDefinition) { $vmDefinition = $vmStatus.machine.definition }
    $changeMachineRequest = @{ definition = & $EditDefinition $vmDefinition; basis = $vmDefinition }
    if ($EditPolicy) {
        $machinePolicy = $vmStatus.policy
        if (-not $machinePolicy) {
            $machinePolicy = [pscustomobject] @{ priority = 'normal'; startsByItself = $true; preferredOwners = @(); possibleOwners = @() }
        }
        # Users who are limited to a tag can change a definition, but cannot send a policy.
        $editedPolicy = & $EditPolicy $machinePolicy
        if ((ConvertTo-ApiJson $editedPolicy) -cne (ConvertTo-ApiJson (Merge-Field $machinePolicy @{}))) {
            $changeMachineRequest.policy = $editedPolicy
            $changeMachineRequest.policyRevision = $vmStatus.policyRevision
        }
    }
    $result = Invoke-Route 'POST /v1/machines/{name}/definition' $EditedVM.Name -Body $changeMachineRequest | ConvertTo-Output VM
    if ($result.HasPendingChanges) { Write-Warning "Some changes take effect at the next start of $($result.Name)." }
    if ($PassThru) { $result }
}

function Find-Checkpoint($OwnerVM, [string] $Pattern) {
    $found = Invoke-Route 'GET /v1/machines/{name}/snapshots' $OwnerVM.Name |
        ConvertTo-Output Checkpoint @{ VMName = $OwnerVM.Name; VMId = $OwnerVM.Id } | Where-Object Name -like $Pattern
    if ($found -or [Management.Automation.WildcardPattern]::ContainsWildcardCharacters($Pattern)) { return $found }
    throw (New-Failure 'not-found' "$($OwnerVM.Name) has no checkpoint $Pattern. See: Get-ApusVMCheckpoint $($OwnerVM.Name)")
}

# Runs a script block for a checkpoint object, or for each checkpoint of a VM that matches a pattern. The block receives it in $item.
function Invoke-ForCheckpoint($Cmdlet, $CheckpointObject, $OwnerVM, [string] $Pattern, [string] $ItemAction, [scriptblock] $ItemBody) {
    if ($CheckpointObject) {
        $Pattern = $CheckpointObject.Name
        $OwnerVM = [pscustomobject] @{
            PSTypeName = 'Apus.VM'; Name = $CheckpointObject.VMName; Id = $CheckpointObject.VMId; Cluster = $CheckpointObject.Cluster
        }
    }
    foreach ($item in @(Invoke-ForEach $Cmdlet VM $OwnerVM '' { Find-Checkpoint $item $Pattern })) {
        Invoke-Cmdlet $Cmdlet $ItemBody -Target "$($item.VMName)/$($item.Name)" -Action $ItemAction -Using $item.Cluster
    }
}

# A site failover responds with HTTP 200 and a result for each VM, even if it has failed.
function Receive-FailoverResult([Parameter(ValueFromPipeline)] $siteFailoverResult) {
    process {
        foreach ($warning in $siteFailoverResult.warnings) { Write-Warning $warning }
        if ($siteFailoverResult.problem) { throw (New-Failure 'failed' $siteFailoverResult.problem) }
        $siteFailoverResult | ConvertTo-Output Failover
    }
}
