# Converts the replies of the API to the objects that the cmdlets return. Apus.Format.ps1xml has their table views.

# Converts replies to objects of the type Apus.TYPE. Each object remembers its connection, so that a pipeline stays in its cluster.
function ConvertTo-Output([string] $OutputType, [hashtable] $Extra = @{}) {
    begin { $lookup = @{} }
    process {
        if ($null -eq $_) { return }
        $properties = & $script:OutputTypes[$OutputType] $_
        if ($properties['Status'] -clike '*apus *') { $properties.Status = ConvertTo-CmdletText $properties.Status }
        foreach ($entry in $Extra.GetEnumerator()) { $properties[$entry.Key] = $entry.Value }
        $properties.Cluster = $connection
        $properties.PSTypeName = "Apus.$OutputType"
        [pscustomobject] $properties
    }
}

function ConvertTo-TimeSpan($Amount, [double] $UnitSeconds = 1) {
    if ($null -eq $Amount) { $null } else { [timespan] [long] ($Amount * $UnitSeconds * [timespan]::TicksPerSecond) }
}

# Returns each problem that is a cause, with its remedy.
function Get-ProblemText([object[]] $Problems) {
    foreach ($protectionProblem in $Problems) {
        if (-not $protectionProblem.causedBy) { ConvertTo-CmdletText "$($protectionProblem.message) $($protectionProblem.remedy)".Trim() }
    }
}

$script:OutputTypes += @{
    Cluster = { param($clusterStatusReport) [ordered] @{
            Name = $clusterStatusReport.cluster
            HasQuorum = $clusterStatusReport.isOpen
            Nodes = [Apus.Values]::ToList($clusterStatusReport.nodes.name)
            Leader = $clusterStatusReport.leader
            Tolerance = $clusterStatusReport.tolerance
            Protection = [Apus.Values]::ToPascalCase($clusterStatusReport.protection.verdict)
            Problems = [Apus.Values]::ToLines(@(Get-ProblemText $clusterStatusReport.protection.problems))
            Notices = [Apus.Values]::ToLines(@(Get-ProblemText $clusterStatusReport.protection.notices))
            Warnings = [Apus.Values]::ToLines($clusterStatusReport.warnings)
            ConfigurationLevel = $clusterStatusReport.configurationLevel
        } }
    Quorum = { param($clusterStatusReport) [ordered] @{
            QuorumType = [Apus.Values]::ToPascalCase($clusterStatusReport.model)
            VotesPresent = $clusterStatusReport.votesPresent
            VotesNeeded = $clusterStatusReport.votesNeeded
            VotesTotal = $clusterStatusReport.votesTotal
            Witness = $clusterStatusReport.witness.description
            WitnessState = [Apus.Values]::ToPascalCase($clusterStatusReport.witness.condition)
            IsDynamic = $clusterStatusReport.isDynamic
        } }
    Validation = { param($validationStatus) [ordered] @{
            Id = [guid] $validationStatus.id
            Result = [Apus.Values]::ToPascalCase($validationStatus.verdict)
            Summary = $validationStatus.sentence
            Nodes = [Apus.Values]::ToList($validationStatus.nodes)
            ReportPath = $validationStatus.report
            Tests = [Apus.Values]::ToLines(@(foreach ($testProgress in $validationStatus.tests) {
                        [pscustomobject] @{
                            PSTypeName = 'Apus.ValidationTest'; Id = $testProgress.id; Result = [Apus.Values]::ToPascalCase($testProgress.verdict)
                            Title = $testProgress.title; Remark = $testProgress.remark
                        }
                    }))
        } }
    Node = { param($nodeStatus) [ordered] @{
            Name = $nodeStatus.name
            State = [Apus.Values]::ToPascalCase($nodeStatus.state)
            Address = $nodeStatus.address
            RunningVMCount = $nodeStatus.facts.machinesRunning
            MemoryBytes = $nodeStatus.facts.memoryTotalMiB * [long] 1MB
            FreeMemoryBytes = $nodeStatus.facts.memoryAvailableMiB * [long] 1MB
            Version = $nodeStatus.facts.apusVersion
            Status = $nodeStatus.problem
            DataAge = ConvertTo-TimeSpan $nodeStatus.ageSeconds
        } }
    Firmware = { param($vm) [ordered] @{
            VMName = $vm.Name
            Generation = $vm.Generation
            SecureBoot = if ($vm.HasSecureBoot) { 'On' } else { 'Off' }
            TpmEnabled = $vm.HasTpm
            BootOrder = $vm.BootOrder
            VMId = $vm.Id
        } }
    Checkpoint = { param($machineSnapshot) [ordered] @{
            VMName = $null
            VMId = $null
            Name = [Apus.Values]::ToName($machineSnapshot.name, $machineSnapshot.displayName)
            CreationTime = [Apus.Values]::ToLocalTime($machineSnapshot.takenAt)
            IncludesMemory = $null -ne $machineSnapshot.memoryByteCount
            Notes = $machineSnapshot.description
            Identifier = $machineSnapshot.name
        } }
    Disk = { param($sharedDiskStatus) [ordered] @{
            Name = $sharedDiskStatus.id
            Lun = $sharedDiskStatus.lun
            SizeBytes = [long] $sharedDiskStatus.byteCount
            IsEmpty = $null -ne $sharedDiskStatus.content.empty
            Volume = $sharedDiskStatus.content.clusterSharedVolume.label
            Content = "$($sharedDiskStatus.content.foreign.description)$($sharedDiskStatus.content.damaged.description)"
            SerialNumber = $sharedDiskStatus.serial
            DataAge = ConvertTo-TimeSpan $sharedDiskStatus.ageSeconds
        } }
    Volume = { param($sharedDiskStatus) [ordered] @{
            Name = $sharedDiskStatus.content.clusterSharedVolume.label
            Id = $sharedDiskStatus.content.clusterSharedVolume.id
            State = [Apus.Values]::ToPascalCase($sharedDiskStatus.volumeState)
            SizeBytes = [long] $sharedDiskStatus.byteCount
            FreeBytes = [long] $sharedDiskStatus.freeByteCount
            Disk = $sharedDiskStatus.id
            ProvisionedBytes = $sharedDiskStatus.provisionedByteCount
            AllocatedBytes = $sharedDiskStatus.allocatedByteCount
            IsOvercommitted = $sharedDiskStatus.provisionedByteCount -gt $sharedDiskStatus.byteCount
            VMs = [Apus.Values]::ToList($sharedDiskStatus.machines.name)
            DataAge = ConvertTo-TimeSpan $sharedDiskStatus.ageSeconds
        } }
    Image = { param($imageStatus) [ordered] @{
            Name = [Apus.Values]::ToName($imageStatus.name, $imageStatus.displayName)
            SizeBytes = [long] $imageStatus.byteCount
            Volume = $imageStatus.volume
            CreationTime = [Apus.Values]::ToLocalTime($imageStatus.addedAt)
            UsedBy = [Apus.Values]::ToList($imageStatus.usedBy)
            AllocatedBytes = $imageStatus.allocatedByteCount
            IsSparse = [bool] $imageStatus.isSparse
            IsIso = [bool] $imageStatus.isISO
            Identifier = $imageStatus.name
        } }
    Network = { param($networkStatus) [ordered] @{
            Name = $networkStatus.network.name
            Uplink = $networkStatus.network.uplink
            VlanId = $networkStatus.network.vlan
            IsIsolated = [bool] $networkStatus.network.isIsolated
            VMs = [Apus.Values]::ToList($networkStatus.machines)
            Notes = $networkStatus.network.note
        } }
    RuleSet = { param($ruleSetStatus) [ordered] @{
            Name = $ruleSetStatus.ruleSet.name
            Priority = $ruleSetStatus.ruleSet.priority
            Tags = [Apus.Values]::ToList($ruleSetStatus.ruleSet.tags)
            Rules = [Apus.Values]::ToLines($ruleSetStatus.ruleSet.rules)
            VMs = [Apus.Values]::ToList($ruleSetStatus.vms)
            Notes = $ruleSetStatus.ruleSet.description
        } }
    FirewallRule = { param($firewallCounter) [ordered] @{
            VMName = $null
            AdapterName = $null
            Origin = [Apus.Values]::ToPascalCase($firewallCounter.entry.origin)
            RuleSet = $firewallCounter.entry.ruleSet
            Position = $firewallCounter.entry.position
            Rule = $firewallCounter.entry.rule
            Comment = ("$($firewallCounter.entry.rule)" -split ' # ', 2)[1]
            Packets = $firewallCounter.packets
            Bytes = $firewallCounter.bytes
        } }
    FirewallTrace = { param($firewallTrace) [ordered] @{
            VMName = $null
            AdapterName = $firewallTrace.adapter
            IsAccepted = $firewallTrace.entry.rule -notmatch '^\w+ drop'
            Origin = [Apus.Values]::ToPascalCase($firewallTrace.entry.origin)
            RuleSet = $firewallTrace.entry.ruleSet
            Position = $firewallTrace.entry.position
            Rule = $firewallTrace.entry.rule
            Comment = ("$($firewallTrace.entry.rule)" -split ' # ', 2)[1]
        } }
    BackupPlan = { param($backupPlanStatus) [ordered] @{
            Name = $backupPlanStatus.plan.name
            Repository = $backupPlanStatus.plan.repository
            At = ConvertTo-TimeSpan $backupPlanStatus.plan.minute 60
            TimeZone = $backupPlanStatus.plan.timeZone
            NextRunTime = [Apus.Values]::ToLocalTime($backupPlanStatus.nextAt)
            Tag = $backupPlanStatus.plan.tag
            VMs = [Apus.Values]::ToList($backupPlanStatus.machines.name)
            Status = $backupPlanStatus.run.problem
        } }
    Backup = { param($keptBackup) [ordered] @{
            VMName = $keptBackup.machine
            CreationTime = [Apus.Values]::ToLocalTime($keptBackup.date)
            Plan = $keptBackup.plan
            IsDamaged = [bool] $keptBackup.isDamaged
            Id = $keptBackup.id
        } }
    Site = { param($siteStatus) [ordered] @{
            Name = $siteStatus.name
            LastContactTime = [Apus.Values]::ToLocalTime($siteStatus.lastContact)
            UsedBytes = [long] $siteStatus.usedBytes
            QuotaBytes = [long] $siteStatus.grant.quotaBytes
            Status = $siteStatus.problem
        } }
    Replication = { param($replicaStatus) [ordered] @{
            VMName = $replicaStatus.name
            Mode = [Apus.Values]::ToPascalCase($replicaStatus.role)
            Site = $replicaStatus.site
            Health = [Apus.Values]::ToPascalCase($replicaStatus.health)
            FrequencySec = $replicaStatus.settings.intervalSeconds
            Lag = ConvertTo-TimeSpan $replicaStatus.lagSeconds
            Status = $replicaStatus.problem
        } }
    Failover = { param($siteFailoverResult) [ordered] @{
            VMName = $siteFailoverResult.vm
            Node = $siteFailoverResult.node
            RecoveryPoint = $siteFailoverResult.point
            DataLoss = ConvertTo-TimeSpan $siteFailoverResult.dataLossSeconds
        } }
    Task = { param($clusterTask)
        $taskState = [Apus.Values]::ToPascalCase($clusterTask.outcome)
        if (-not $taskState) { $taskState = 'Running' }
        [ordered] @{
            Id = [guid] $clusterTask.id
            Title = $clusterTask.title
            State = $taskState
            PercentComplete = if ($null -ne $clusterTask.fraction) { [int] (100 * $clusterTask.fraction) }
            Subject = $clusterTask.subject
            Node = $clusterTask.node
            User = $clusterTask.requestedBy
            StartTime = [Apus.Values]::ToLocalTime($clusterTask.startedAt)
            EndTime = [Apus.Values]::ToLocalTime($clusterTask.endedAt)
            Status = $clusterTask.problem
        } }
    Event = { param($clusterEvent) [ordered] @{
            Id = $clusterEvent.id
            Time = [Apus.Values]::ToLocalTime($clusterEvent.time)
            Severity = [Apus.Values]::ToPascalCase($clusterEvent.severity)
            Message = $clusterEvent.sentence
            Code = $clusterEvent.code
            VMName = $clusterEvent.machine
            User = $clusterEvent.user
            Cause = $clusterEvent.cause
            Changes = [Apus.Values]::ToLines(@(foreach ($settingChange in $clusterEvent.changes) {
                        [pscustomobject] @{ PSTypeName = 'Apus.Change'; Setting = $settingChange.setting; Old = $settingChange.old; New = $settingChange.new }
                    }))
        } }
}
