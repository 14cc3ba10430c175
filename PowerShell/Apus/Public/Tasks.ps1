<#
.SYNOPSIS
Gets the running and finished tasks, newest first.
.EXAMPLE
Get-ApusTask | Where-Object State -eq Running
#>
function Get-ApusTask {
    [CmdletBinding()]
    [OutputType('Apus.Task')]
    param(
        # The ID of one task.
        [Parameter(Position = 0)] [guid] $Id,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet {
            if (-not $Id) { return Invoke-Route 'GET /v1/task-history' | ConvertTo-Output Task }
            $taskReport = Invoke-Route 'GET /v1/tasks/{id}' $Id
            $taskReport.task | ConvertTo-Output Task
        }
    }
}

<#
.SYNOPSIS
Shows the progress of a task until it ends. It writes an error if the task fails or is canceled.
.EXAMPLE
Get-ApusTask | Where-Object State -eq Running | Wait-ApusTask
#>
function Wait-ApusTask {
    [CmdletBinding()]
    [OutputType('Apus.Task')]
    param(
        # A task from Get-ApusTask.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [PSTypeName('Apus.Task')] $Task
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Using $Task.Cluster -Target $Task.Title {
            $taskReport = Wait-Task $Task.Id
            $taskReport.task | ConvertTo-Output Task
            Assert-TaskDone $taskReport
        }
    }
}

<#
.SYNOPSIS
Cancels a task.
.EXAMPLE
Get-ApusTask | Where-Object { $_.State -eq 'Running' -and $_.Subject -eq 'web' } | Stop-ApusTask
#>
function Stop-ApusTask {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # A task from Get-ApusTask.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [PSTypeName('Apus.Task')] $Task
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Using $Task.Cluster -Target $Task.Title -Action 'Cancel task' {
            $null = Invoke-Route 'DELETE /v1/tasks/{id}' $Task.Id
        }
    }
}

<#
.SYNOPSIS
Gets the events of the cluster, oldest first.
.EXAMPLE
Get-ApusEvent -Severity Warning, Error -Newest 20
#>
function Get-ApusEvent {
    [CmdletBinding(PositionalBinding = $false)]
    [OutputType('Apus.Event')]
    param(
        # Gets only the events after this ID.
        [uint64] $After = 0,
        # Gets only the events about this VM.
        [SupportsWildcards()] [string] $VMName,
        # Gets only the events with these severities.
        [ValidateSet('Information', 'Warning', 'Error')] [string[]] $Severity,
        # Gets only this many of the newest events.
        [ValidateRange(1, 1000000)] [int] $Newest = 1000000,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet {
            Invoke-Route 'GET /v1/cluster/events/{after}' $After | ConvertTo-Output Event |
                Where-Object { (-not $VMName -or $_.VMName -like $VMName) -and (-not $Severity -or $_.Severity -in $Severity) } |
                Select-Object -Last $Newest
        }
    }
}
