# Searches the events for Get-ApusEvent. The functions read its parameters.

# The most events that a node returns in one reply.
$script:EventPageSize = 5000

# Returns the matching events, oldest first. The node applies the filters that it has, and returns the newest events first.
function Find-Event($Subject) {
    $afterId, $afterTime = Get-AfterArgument
    $eventQuery = @{
        since = ConvertTo-ApiTime $afterTime; until = ConvertTo-ApiTime (Get-Argument Before); object = Get-SubjectName $Subject
        user = Get-Argument User; text = Get-Argument Message; limit = [Math]::Min($Newest, 500)
        severity = 'information', 'warning', 'error' | Where-Object { $_ -in $Severity } | Select-Object -First 1
    }
    # An event has the identifier of its VM, which can differ from the name in more than case.
    $identifiers = if ($VMName -match '[^a-z0-9-]') { (Select-Named (& $script:Kinds.VM.List) $VMName).Identifier }
    $found = [Collections.Generic.List[object]]::new()
    while ($true) {
        $received = 0
        foreach ($clusterEvent in Invoke-Route 'POST /v1/cluster/events/search' -Body $eventQuery) {
            $received++
            $eventQuery.before = $clusterEvent.id
            if ($clusterEvent.id -le $afterId -or $found.Count -eq $Newest) { break }
            if ($Severity -and $clusterEvent.severity -notin $Severity) { continue }
            $machineName = $clusterEvent.machine
            if (-not $VMName -or "$machineName" -like $VMName -or ($machineName -and $machineName -in $identifiers)) { $found.Add($clusterEvent) }
        }
        if ($received -lt $eventQuery.limit -or $eventQuery.before -le $afterId -or $found.Count -eq $Newest) { break }
        $eventQuery.limit = $script:EventPageSize
    }
    $found.Reverse()
    $found | ConvertTo-Output Event
}

# Returns the event ID and the time in -After. Only one of them is set.
function Get-AfterArgument {
    if ($null -eq $After) { return 0, $null }
    if ($After -is [datetimeoffset]) { return 0, $After.LocalDateTime }
    if ($After -isnot [datetime] -and "$After" -match '^\d{1,18}$') { return [long] "$After", $null }
    if ($null -ne ($After -as [datetime]) -and ($After -is [datetime] -or $After -is [string])) { return 0, [datetime] $After }
    throw (New-Failure 'invalid' "$(Get-TypedParameter After): `"$After`" is not a time or an event ID. Use a time such as (Get-Date).AddDays(-1).")
}

function ConvertTo-ApiTime($Time) {
    if ($null -eq $Time) { $null } else { $Time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", [cultureinfo]::InvariantCulture) }
}

# Returns the name under which the events know a name, a row or an object.
function Get-SubjectName($Subject) {
    if ($null -eq $Subject -or $Subject -is [string]) { return $Subject }
    foreach ($column in 'Identifier', 'VMName', 'Name') { if ($Subject.$column) { return "$($Subject.$column)" } }
    throw (New-Failure 'invalid' "$(Get-TypedParameter Object): The object has no property Name.")
}
