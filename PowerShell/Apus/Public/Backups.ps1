<#
.SYNOPSIS
Gets the backup plans.
.EXAMPLE
Get-ApusBackupPlan
#>
function Get-ApusBackupPlan {
    [CmdletBinding()]
    [OutputType('Apus.BackupPlan')]
    param(
        # The plans: names, wildcards or objects. The default is all.
        [Parameter(Position = 0, ValueFromPipeline)] [SupportsWildcards()] [ValidateNotNull()] [object[]] $Name = '*',
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Get-Selection $PSCmdlet BackupPlan $Name
    }
}

<#
.SYNOPSIS
Creates a daily backup plan.
.EXAMPLE
New-ApusBackupPlan nightly /mnt/nas/apus -At 02:00 -Tag shop
#>
function New-ApusBackupPlan {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.BackupPlan')]
    param(
        # The name of the plan.
        [Parameter(Mandatory, Position = 0, ValueFromPipelineByPropertyName)] [string] $Name,
        # A path that all nodes mount, or an address that starts with rest:, s3: or sftp:.
        [Parameter(Mandatory, Position = 1, ValueFromPipelineByPropertyName)] [string] $Repository,
        # The VMs to back up. The default is all.
        [ValidateNotNullOrEmpty()] [object[]] $VMName,
        # Backs up only the VMs with this tag.
        [ValidateNotNullOrEmpty()] [string] $Tag,
        # The start time, as HH:MM in the time zone of the node.
        [timespan] $At = '01:30',
        # The number of daily backups to keep.
        [Nullable[int]] $KeepDays = 7,
        # The number of weekly backups to keep.
        [Nullable[int]] $KeepWeeks = 4,
        # The number of monthly backups to keep.
        [Nullable[int]] $KeepMonths = 12,
        # The login at a REST or S3 server.
        [pscredential] [Management.Automation.Credential()] $Credential,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create backup plan' -Row $_ -PreviewBody { Assert-NewName BackupPlan } {
            $identifiers = if ($VMName) { , @(foreach ($oneVM in $VMName) { (Find-OneObject VM $oneVM).Identifier }) } else { $null }
            $setBackupPlanRequest = @{
                plan = @{
                    name = ConvertTo-Name $Name; repository = $Repository; machines = $identifiers; tag = ConvertTo-Name $Tag
                    minute = [int] $At.TotalMinutes; timeZone = ''; keep = @{ days = $KeepDays; weeks = $KeepWeeks; months = $KeepMonths; years = 0 }
                }
            }
            if ($Credential) { $setBackupPlanRequest.login = @{ user = $Credential.UserName; password = $Credential.Password } }
            $plans = @(Invoke-Route 'POST /v1/cluster/backups' -Revision none -Body $setBackupPlanRequest | ConvertTo-Output BackupPlan)
            if ($plans.Count -eq 1) {
                Write-CmdletWarning 'Backups protect no VM until you save their key outside the cluster. Run: Export-ApusBackupKey FILE'
            }
            $plans | Where-Object Name -eq $Name
        }
    }
}

<#
.SYNOPSIS
Saves the backup key in a new file. Backups count as protection only after this step.
.EXAMPLE
Export-ApusBackupKey backup.key
#>
function Export-ApusBackupKey {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType([IO.FileInfo])]
    param(
        # The file to create. Store it outside the cluster.
        [Parameter(Mandatory, Position = 0)] [string] $Path,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        $file = $PSCmdlet.GetUnresolvedProviderPathFromPSPath($Path)
        Invoke-Cmdlet $PSCmdlet -Target $Path -Action 'Save the backup key' {
            $backupKey = Invoke-Route 'GET /v1/cluster/backup-key'
            $stream = if ([Environment]::OSVersion.Platform -eq 'Unix') {
                [IO.FileStream]::new($file, [IO.FileStreamOptions] @{ Mode = 'CreateNew'; Access = 'Write'; UnixCreateMode = 'UserRead, UserWrite' })
            } else {
                [IO.File]::Open($file, 'CreateNew', 'Write')
            }
            try {
                $bytes = [Text.Encoding]::UTF8.GetBytes($backupKey.key)
                $stream.Write($bytes, 0, $bytes.Length)
                $stream.Flush($true)
            } finally { $stream.Dispose() }
            $confirmBackupKeyRequest = @{ key = [IO.File]::ReadAllText($file) }
            $null = Invoke-Route 'POST /v1/cluster/backup-key' -Body $confirmBackupKeyRequest
            Get-Item -LiteralPath $file
        }
    }
}

<#
.SYNOPSIS
Removes a backup plan. Its backups are kept.
.EXAMPLE
Remove-ApusBackupPlan nightly
#>
function Remove-ApusBackupPlan {
    [CmdletBinding(SupportsShouldProcess, ConfirmImpact = 'High')]
    param(
        # The plans: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [object[]] $Name,
        # Does not ask for confirmation.
        [switch] $Force,
        # The protections that VMs may lose, such as firewall or backup. The cluster refuses any other loss.
        [ValidateNotNullOrEmpty()] [string[]] $AcceptLoss,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet BackupPlan $Name 'Remove backup plan' -ItemPreview { Show-Loss @{ removedPlans = @($item.Name) } } {
            $null = Invoke-Route 'DELETE /v1/cluster/backups/{name}' $item.Name
        }
    }
}

<#
.SYNOPSIS
Backs up a VM to the repositories of its plans, and waits for the result.
.EXAMPLE
Backup-ApusVM web
#>
function Backup-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM', 'VMName')] [object[]] $Name,
        # Uses only this plan.
        [object] $Plan,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-ForEach $PSCmdlet VM $Name 'Back up VM' {
            $null = Invoke-Route 'POST /v1/machines/{name}/backups' $item.Identifier -Body @{ plan = ConvertTo-Name $Plan }
        }
    }
}

<#
.SYNOPSIS
Gets the backups of a VM, newest first.
.EXAMPLE
Get-ApusBackup web
#>
function Get-ApusBackup {
    [CmdletBinding()]
    [OutputType('Apus.Backup')]
    param(
        # The VMs: names, wildcards or objects.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [Alias('VM')] [object[]] $VMName,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        foreach ($selector in $VMName) {
            Invoke-Cmdlet $PSCmdlet -Using $selector.Cluster {
                try { $identifiers = (Find-Object VM $selector).Identifier } catch [Apus.ApiException] {
                    # A deleted VM has backups too. For web_1, the node would return those of an existing VM web-1.
                    if ($_.Exception.Code -ne 'not-found' -or $selector -isnot [string]) { throw $_.Exception }
                    if ($selector -notmatch '^[a-z0-9-]+$' -and (Get-VMByName $selector)) { throw $_.Exception }
                    $identifiers = $selector.ToLowerInvariant()
                }
                foreach ($identifier in $identifiers) { Invoke-Route 'GET /v1/machines/{name}/backups' $identifier | ConvertTo-Output Backup }
            }
        }
    }
}

<#
.SYNOPSIS
Restores a backup as a new, stopped VM. It never replaces an existing VM.
.EXAMPLE
Get-ApusBackup web | Select-Object -First 1 | Restore-ApusVM -NewVMName web-copy
#>
function Restore-ApusVM {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.VM')]
    param(
        # A backup from Get-ApusBackup.
        [Parameter(Mandatory, Position = 0, ValueFromPipeline)] [PSTypeName('Apus.Backup')] $Backup,
        # The name of the restored VM. The default is its original name.
        [ValidateNotNullOrEmpty()] [string] $NewVMName,
        # The volume for the disks. The default is the one with the most free space.
        [object] $Volume,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Using $Backup.Cluster -Target "$($Backup.VMName) from $($Backup.CreationTime)" -Action 'Restore VM' {
            Invoke-Route 'POST /v1/cluster/backups/restore' -Body @{
                machine = $Backup.VMName; id = $Backup.Id; name = Get-Argument NewVMName; volume = Get-VolumeArgument
            } | ConvertTo-Output VM
        }
    }
}
