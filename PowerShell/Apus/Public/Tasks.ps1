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
