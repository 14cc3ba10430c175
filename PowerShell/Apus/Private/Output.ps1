# Converts the replies of the API to the objects that the cmdlets return. Apus.Format.ps1xml has their table views.

# Converts replies to objects of the type Apus.TYPE. Each object remembers its connection, so that a pipeline stays in its cluster.
function ConvertTo-Output([string] $OutputType, [hashtable] $Extra = @{}) {
    process {
        if ($null -eq $_) { return }
        $properties = & $script:OutputTypes[$OutputType] $_
        foreach ($entry in $Extra.GetEnumerator()) { $properties[$entry.Key] = $entry.Value }
        $properties.Cluster = $connection
        $properties.PSTypeName = "Apus.$OutputType"
        [pscustomobject] $properties
    }
}

function ConvertTo-TimeSpan($Amount, [double] $UnitSeconds = 1) {
    if ($null -eq $Amount) { $null } else { [timespan] [long] ($Amount * $UnitSeconds * [timespan]::TicksPerSecond) }
}

$script:OutputTypes = @{
    Cluster = { param($clusterStatusReport) [ordered] @{
            Name = $clusterStatusReport.cluster
            HasQuorum = $clusterStatusReport.isOpen
            Nodes = [Apus.Values]::ToList($clusterStatusReport.nodes.name)
            Leader = $clusterStatusReport.leader
            Tolerance = $clusterStatusReport.tolerance
            Protection = [Apus.Values]::ToPascalCase($clusterStatusReport.protection.verdict)
            Warnings = [Apus.Values]::ToList($clusterStatusReport.warnings)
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
            Tests = @(foreach ($testProgress in $validationStatus.tests) {
                    [pscustomobject] @{
                        Id = $testProgress.id; Result = [Apus.Values]::ToPascalCase($testProgress.verdict)
                        Title = $testProgress.title; Remark = $testProgress.remark
                    }
                })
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
        } }
    VM = { param($vmStatus)
        $vmDefinition = $vmStatus.machine.definition
        $vmState = [Apus.Values]::ToPascalCase($vmStatus.state)
        if ($vmStatus.savedAt -and $vmState -eq 'Stopped') { $vmState = 'Saved' }
        [ordered] @{
            Name = $vmDefinition.name
            Id = [guid] $vmDefinition.id
            State = $vmState
            Node = $vmStatus.owner
            ProcessorCount = $vmDefinition.vcpus
            MemoryBytes = $vmDefinition.memoryMiB * [long] 1MB
            IPAddresses = [Apus.Values]::ToList($vmStatus.guest.interfaces.addresses)
            Status = $vmStatus.note
            Notes = $vmDefinition.description
            Tags = [Apus.Values]::ToList($vmDefinition.tags)
            IsTemplate = [bool] $vmDefinition.isTemplate
            HasPendingChanges = $null -ne $vmStatus.planned
            QemuVersion = $vmStatus.qemu.version
            IsQemuOutdated = [bool] $vmStatus.qemu.isOutdated
            Priority = if ($vmStatus.policy) { [Apus.Values]::ToPascalCase($vmStatus.policy.priority) } else { 'Normal' }
            PreferredOwners = [Apus.Values]::ToList($vmStatus.policy.preferredOwners)
            PossibleOwners = [Apus.Values]::ToList($vmStatus.policy.possibleOwners)
            AntiAffinityClassName = $vmStatus.policy.apart
            LastBackupTime = [Apus.Values]::ToLocalTime($vmStatus.backedUpAt)
            HardDrives = @(foreach ($vmDisk in $vmDefinition.disks) {
                    [pscustomobject] @{
                        Name = $vmDisk.name; SizeBytes = [long] $vmDisk.byteCount; IsThin = [bool] $vmDisk.isThin; MaximumIOPS = $vmDisk.iopsLimit
                    }
                })
            NetworkAdapters = @(foreach ($vmInterface in $vmDefinition.interfaces) {
                    [pscustomobject] @{
                        Name = $vmInterface.name; MacAddress = $vmInterface.mac; Network = $vmInterface.network; Bridge = $vmInterface.bridge
                    }
                })
        } }
    Checkpoint = { param($machineSnapshot) [ordered] @{
            VMName = $null
            VMId = $null
            Name = $machineSnapshot.name
            CreationTime = [Apus.Values]::ToLocalTime($machineSnapshot.takenAt)
            IncludesMemory = $null -ne $machineSnapshot.memoryByteCount
            Notes = $machineSnapshot.description
        } }
    Disk = { param($sharedDiskStatus) [ordered] @{
            Name = $sharedDiskStatus.id
            Lun = $sharedDiskStatus.lun
            SizeBytes = [long] $sharedDiskStatus.byteCount
            IsEmpty = $null -ne $sharedDiskStatus.content.empty
            Volume = $sharedDiskStatus.content.clusterSharedVolume.label
            Content = "$($sharedDiskStatus.content.foreign.description)$($sharedDiskStatus.content.damaged.description)"
            SerialNumber = $sharedDiskStatus.serial
        } }
    Volume = { param($sharedDiskStatus) [ordered] @{
            Name = $sharedDiskStatus.content.clusterSharedVolume.label
            Id = $sharedDiskStatus.content.clusterSharedVolume.id
            State = [Apus.Values]::ToPascalCase($sharedDiskStatus.volumeState)
            SizeBytes = [long] $sharedDiskStatus.byteCount
            FreeBytes = [long] $sharedDiskStatus.freeByteCount
            Disk = $sharedDiskStatus.id
        } }
    Image = { param($imageStatus) [ordered] @{
            Name = $imageStatus.name
            SizeBytes = [long] $imageStatus.byteCount
            Volume = $imageStatus.volume
            CreationTime = [Apus.Values]::ToLocalTime($imageStatus.addedAt)
            UsedBy = [Apus.Values]::ToList($imageStatus.usedBy)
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
            Rules = [Apus.Values]::ToList($ruleSetStatus.ruleSet.rules)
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
        } }
}
