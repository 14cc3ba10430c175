# Follows tasks. Migrations, validations and cluster operations are tasks with the same ID.

# How long all nodes can be unreachable while a task runs, for example during a restart of the node service.
$script:ReconnectSeconds = 60

# Shows the progress of a task, and returns its final report.
function Wait-Task([string] $TaskId) {
    $advice = "The task may still be running. See: Get-ApusTask -Id $TaskId"
    $sinceResponse = [Diagnostics.Stopwatch]::StartNew()
    $sinceProgress = [Diagnostics.Stopwatch]::StartNew()
    $lastProgress = $null
    try {
        while ($true) {
            # The first request does not wait, so that the progress appears at once.
            $isFirst = $null -eq $lastProgress
            try {
                if ($isFirst) { $taskReport = Invoke-Route 'GET /v1/tasks/{id}' $TaskId }
                else { $taskReport = Invoke-Route 'GET /v1/tasks/{id}/wait' $TaskId }
            } catch [Apus.ApiException] {
                $isDisconnected = $_.Exception.Code -in 'unreachable', 'timeout'
                if (-not $isDisconnected -or $sinceResponse.Elapsed.TotalSeconds -ge $script:ReconnectSeconds) {
                    throw (New-Failure $_.Exception.Code "$($_.Exception.Message) $advice")
                }
                Start-Sleep -Seconds 1
                continue
            }
            $sinceResponse.Restart()
            $clusterTask = $taskReport.task
            if ($clusterTask.outcome) { return $taskReport }

            $progress = @{ Activity = $clusterTask.title; Status = 'Running' }
            if ($clusterTask.step) { $progress.Status = $clusterTask.step }
            if ($null -ne $clusterTask.fraction) { $progress.PercentComplete = [Math]::Min(100, [int] (100 * $clusterTask.fraction)) }
            if ($null -ne $clusterTask.remainingSeconds) { $progress.SecondsRemaining = [int] $clusterTask.remainingSeconds }
            Write-Progress -Id 7061 @progress

            $currentProgress = "$($clusterTask.step) $($clusterTask.fraction) $($clusterTask.completedBytes)"
            if ($currentProgress -ne $lastProgress) { $sinceProgress.Restart() }
            $lastProgress = $currentProgress
            if ($sinceProgress.Elapsed.TotalSeconds -ge $connection.TimeoutSec) {
                throw (New-Failure 'timeout' "The task `"$($clusterTask.title)`" made no progress for $($connection.TimeoutSec) s. $advice")
            }
            # A node does not delay its response for every kind of task.
            if (-not $isFirst) { Start-Sleep -Milliseconds 200 }
        }
    } finally {
        if ($null -ne $lastProgress) { Write-Progress -Id 7061 -Activity 'Task' -Completed }
    }
}

function Assert-TaskDone($taskReport) {
    if ($taskReport.task.outcome -eq 'done') { return }
    if ($taskReport.error) { throw (New-Failure $taskReport.error.code $taskReport.error.message) }
    if ($taskReport.task.problem) { throw (New-Failure 'failed' $taskReport.task.problem) }
    throw (New-Failure 'failed' "The task `"$($taskReport.task.title)`" has the outcome $($taskReport.task.outcome). See: Get-ApusEvent")
}

# Waits for a cluster operation, and fails if it fails.
function Wait-Change($clusterChange) {
    if ($clusterChange.outcome -eq 'failed') { throw (New-Failure 'failed' $clusterChange.message) }
    if (-not $clusterChange.outcome) { Assert-TaskDone (Wait-Task $clusterChange.id) }
}
