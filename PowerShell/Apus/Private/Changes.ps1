# Changes the definition of VMs, and describes the change.

# Returns the fields of a reply with some of them changed. A null value keeps a field, and an empty string removes it.
function Merge-Field($Original, [hashtable] $Changes = @{}) {
    $merged = [ordered] @{}
    if ($Original -is [Collections.IDictionary]) { foreach ($field in $Original.GetEnumerator()) { $merged[$field.Key] = $field.Value } }
    elseif ($null -ne $Original) { foreach ($property in $Original.PSObject.Properties) { $merged[$property.Name] = $property.Value } }
    foreach ($change in $Changes.GetEnumerator()) {
        if ($change.Value -is [string] -and $change.Value -eq '') { $merged.Remove($change.Key) }
        elseif ($null -ne $change.Value) { $merged[$change.Key] = $change.Value }
    }
    $merged
}

# Changes the definition and the policy of each selected VM in one request, which fails if another user has changed them in the meantime.
# The script blocks return the new values. They can read $item, $selector and $vmStatus.
function Edit-VM([Management.Automation.PSCmdlet] $Cmdlet, [object[]] $Selectors, [string] $EditAction, [scriptblock] $EditDefinition,
    [scriptblock] $EditPolicy) {
    Invoke-ForEach $Cmdlet VM $Selectors '' {
        $vmStatus = Get-CurrentStatus $item
        $changeMachineRequest = New-ChangeRequest $vmStatus $EditDefinition $EditPolicy
        $differences = @(Get-Difference $changeMachineRequest.basis $changeMachineRequest.definition)
        if ($changeMachineRequest.policy) { $differences += @(Get-Difference (Get-Policy $vmStatus) $changeMachineRequest.policy) }
        if (-not $differences) { $differences = 'no change' }
        $check = { Test-ChangeRequest $item $changeMachineRequest; Show-StartWarning $changeMachineRequest }
        if (-not (Confirm-Action $item.Name $EditAction $differences $check)) { return }

        $vmStatus = Invoke-Route 'POST /v1/machines/{name}/definition' $item.Identifier -Body $changeMachineRequest
        Show-StartWarning $changeMachineRequest
        if ($vmStatus.planned) { Write-CmdletWarning "Some changes take effect at the next start of $($item.Name)." }
        if (Get-Argument PassThru) { $vmStatus | ConvertTo-Output VM }
    }
}

# Changes to the earlier VMs of a wildcard can take long, so the status from the selection may be old.
function Get-CurrentStatus([Apus.VMReference] $Reference) { (Find-Object VM $Reference).Reply }

# Returns the definition with the pending changes.
function Get-LatestDefinition($vmStatus) { if ($vmStatus.planned) { $vmStatus.planned } else { $vmStatus.machine.definition } }

function Get-Policy($vmStatus) {
    if ($vmStatus.policy) { $vmStatus.policy }
    else { [pscustomobject] @{ priority = 'normal'; startsByItself = $true; preferredOwners = @(); possibleOwners = @() } }
}

function New-ChangeRequest($vmStatus, [scriptblock] $EditDefinition, [scriptblock] $EditPolicy) {
    $vmDefinition = Get-LatestDefinition $vmStatus
    $changeMachineRequest = @{ definition = & $EditDefinition $vmDefinition; basis = $vmDefinition }
    if ($EditPolicy) {
        # Users who are limited to a tag can change a definition, but cannot send a policy.
        $editedPolicy = & $EditPolicy (Get-Policy $vmStatus)
        if (Get-Difference (Get-Policy $vmStatus) $editedPolicy) {
            $changeMachineRequest.policy = $editedPolicy
            $changeMachineRequest.policyRevision = $vmStatus.policyRevision
        }
    }
    $changeMachineRequest
}

# Fails if the node would reject the change. A loss that the user can accept is a warning.
function Test-ChangeRequest($ChangedVM, $changeMachineRequest) {
    try {
        $null = Invoke-Route 'POST /v1/machines/{name}/definition/preview' $ChangedVM.Identifier -Body $changeMachineRequest
    } catch [Apus.ApiException] {
        if (-not $_.Exception.Data['Losses']) { throw $_.Exception }
        Write-Loss $_.Exception.Data['Losses']
    }
}

# Warns if the change concerns the resources of the VM, and no node could start it then.
function Show-StartWarning($changeMachineRequest) {
    $before, $after = $changeMachineRequest.basis, $changeMachineRequest.definition
    foreach ($key in 'memoryMiB', 'minMemoryMiB', 'vcpus', 'firmware', 'secureBoot', 'tpm', 'interfaces', 'pciDevices', 'usbDevices') {
        if ((ConvertTo-ApiJson @($before.$key)) -cne (ConvertTo-ApiJson @($after.$key))) { return Show-StartOutlook $after }
    }
}

# The change itself has succeeded, so a failure of this check is only a warning.
function Show-StartOutlook($vmDefinition) {
    $shownName = [Apus.Values]::ToName($vmDefinition.name, $vmDefinition.displayName)
    try { $startOutlook = Invoke-Route 'POST /v1/vm-settings/check' -Body $vmDefinition } catch [Apus.ApiException] {
        return Write-NodeWarning "Cannot check whether a node can start $shownName. $($_.Exception.Message)"
    }
    if ($startOutlook.warning) { Write-CmdletWarning "${shownName}: $(ConvertTo-CmdletText $startOutlook.warning)" }
}

# Returns a line for each field that differs, such as "MemoryStartupBytes: 1GB -> 4GB".
function Get-Difference($Old, $New, [string] $Device) {
    $oldFields = Merge-Field $Old
    $newFields = Merge-Field $New
    foreach ($fields in $oldFields, $newFields) {
        if ($fields['displayName']) { $fields['name'] = $fields['displayName'] }
        $fields.Remove('displayName')
    }
    foreach ($key in @($newFields.Keys) + @($oldFields.Keys | Where-Object { -not $newFields.Contains($_) })) {
        if ([object]::ReferenceEquals($oldFields[$key], $newFields[$key])) { continue }
        if ($key -in 'disks', 'interfaces') { Get-DeviceDifference ('disk', 'adapter')[$key -eq 'interfaces'] $oldFields[$key] $newFields[$key]; continue }
        $before = Get-FieldText $key $oldFields[$key]
        $after = Get-FieldText $key $newFields[$key]
        if ($before -cne $after) { "$Device$(Get-FieldLabel $key): $before -> $after" }
    }
}

function Get-DeviceDifference([string] $Noun, [object[]] $OldDevices, [object[]] $NewDevices) {
    foreach ($oldDevice in $OldDevices) { if ($oldDevice.name -notin $NewDevices.name) { "remove $Noun $($oldDevice.name)" } }
    foreach ($newDevice in $NewDevices) {
        $oldDevice = $OldDevices | Where-Object name -eq $newDevice.name
        if ($oldDevice) { Get-Difference $oldDevice $newDevice "$Noun $($newDevice.name), "; continue }
        $settings = foreach ($field in (Merge-Field $newDevice).GetEnumerator()) {
            if ($field.Key -ne 'name' -and "$($field.Value)") { "$(Get-FieldLabel $field.Key): $(Get-FieldText $field.Key $field.Value)" }
        }
        "add $Noun $($newDevice.name), $(($settings | Sort-Object) -join ', ')"
    }
}

function Get-FieldLabel([string] $Key) {
    $label = @($script:ParametersForFields[$Key])[0]
    if ($Key -eq 'name') { 'Name' } elseif ($Key -eq 'cdroms') { 'DvdDrives' } elseif ($label) { $label } else { [Apus.Values]::ToPascalCase($Key) }
}

function Get-FieldText([string] $Key, $Value) {
    if ($null -eq $Value) { return 'default' }
    if (-not @($Value).Count -or ($Value -is [string] -and -not $Value)) { return 'none' }
    switch -Wildcard ($Key) {
        '*MiB' { [Apus.Values]::ToSizeText([long] $Value * 1MB) }
        'byteCount' { [Apus.Values]::ToSizeText($Value) }
        'firmware' { if ($null -ne $Value.uefi) { '2' } else { '1' } }
        'cdroms' { @(foreach ($cdromDrive in $Value) { if ($cdromDrive.image) { $cdromDrive.image } else { 'empty' } }) -join ', ' }
        default { $Value -join ', ' }
    }
}
