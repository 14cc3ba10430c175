# The properties of an Apus.VM object. This runs for each VM of a list, so it calls no function in the usual case.
# $lookup belongs to ConvertTo-Output, and has the tables that the VMs of one list share.

$script:OutputTypes.VM = { param($vmStatus)
    $vmDefinition = $vmStatus.machine.definition
    $vmName = [Apus.Values]::ToName($vmDefinition.name, $vmDefinition.displayName)
    $vmId = [guid] $vmDefinition.id
    $vmState = [Apus.Values]::ToState($vmStatus.state, $vmStatus.savedAt)
    $machinePolicy = $vmStatus.policy

    # The usage is zero without a guest, and null if it is not known.
    $uptime = $cpuUsage = $assignedBytes = $demandBytes = $null
    if ($vmStatus.state -in 'stopped', 'crashed', 'lost') {
        $uptime = [timespan]::Zero
        $cpuUsage = 0
        $assignedBytes = $demandBytes = 0L
    } elseif ($vmState -ne [Apus.VMState]::Unknown) {
        if ($null -eq $lookup.Loads) { $lookup.Loads = Get-VMLoad }
        $machineLoad = $lookup.Loads[$vmDefinition.name]
        if ($machineLoad) {
            $cpuUsage = [int] (100 * $machineLoad.cpu)
            $demandBytes = [long] $machineLoad.memoryUsedBytes
        }
        $uptime = [Apus.Values]::ToAge($vmStatus.startedAt)
        $assignedBytes = 1MB * [long] $(if ($vmStatus.dynamicMemory) { $vmStatus.dynamicMemory.assignedMiB } else { $vmDefinition.memoryMiB })
    }

    $volumes = @()
    $extents = $vmStatus.machine.extents
    $hardDrives = foreach ($vmDisk in $vmDefinition.disks) {
        $volumeLabel = $null
        $extent = $extents.($vmDisk.name)
        if ($extent) {
            if (-not $lookup.Labels -or -not $lookup.Labels[$extent.disk]) { Update-VolumeLabel $lookup $extent.disk }
            $volumeLabel = $lookup.Labels[$extent.disk]
            if ($volumeLabel -notin $volumes) { $volumes += $volumeLabel }
        }
        [pscustomobject] @{
            PSTypeName = 'Apus.HardDiskDrive'; VMName = $vmName; Name = $vmDisk.name; SizeBytes = [long] $vmDisk.byteCount; Volume = $volumeLabel
            IsThin = [bool] $vmDisk.isThin; Bus = if ($vmDisk.bus) { $vmDisk.bus } else { 'virtio' }; MaximumIOPS = $vmDisk.iopsLimit
            VMId = $vmId; Cluster = $connection
        }
    }
    $driveNumber = 0
    $dvdDrives = foreach ($cdromDrive in $vmDefinition.cdroms) {
        [pscustomobject] @{
            PSTypeName = 'Apus.DvdDrive'; VMName = $vmName; Number = $driveNumber++; Path = $cdromDrive.image; VMId = $vmId; Cluster = $connection
        }
    }
    $guestInterfaces = $vmStatus.guest.interfaces
    $adapters = foreach ($vmInterface in $vmDefinition.interfaces) {
        $addresses = foreach ($guestInterface in $guestInterfaces) { if ($guestInterface.mac -eq $vmInterface.mac) { $guestInterface.addresses } }
        [pscustomobject] @{
            PSTypeName = 'Apus.NetworkAdapter'; VMName = $vmName; Name = $vmInterface.name; MacAddress = $vmInterface.mac
            Network = $vmInterface.network; Bridge = $vmInterface.bridge; Model = if ($vmInterface.model) { $vmInterface.model } else { 'virtio' }
            IPAddresses = [Apus.Values]::ToList($addresses); VMId = $vmId; Cluster = $connection
        }
    }

    # Windows with UEFI has Secure Boot and a TPM, unless the definition disables them.
    $isUefi = $null -ne $vmDefinition.firmware.uefi
    $isSecureByDefault = $isUefi -and $vmDefinition.guest -eq 'windows'
    $vmSpace = $vmStatus.space
    [ordered] @{
        Name = $vmName
        Id = $vmId
        State = $vmState
        Node = $vmStatus.owner
        ProcessorCount = $vmDefinition.vcpus
        MemoryBytes = [long] $vmDefinition.memoryMiB * 1MB
        IPAddresses = [Apus.Values]::ToList($guestInterfaces.addresses)
        Status = $vmStatus.note
        Notes = $vmDefinition.description
        Tags = [Apus.Values]::ToList($vmDefinition.tags)
        IsTemplate = [bool] $vmDefinition.isTemplate
        HasPendingChanges = $null -ne $vmStatus.planned
        QemuVersion = $vmStatus.qemu.version
        IsQemuOutdated = [bool] $vmStatus.qemu.isOutdated
        Priority = if ($machinePolicy) { [Apus.Values]::ToPascalCase($machinePolicy.priority) } else { 'Normal' }
        PreferredOwners = [Apus.Values]::ToList($machinePolicy.preferredOwners)
        PossibleOwners = [Apus.Values]::ToList($machinePolicy.possibleOwners)
        AntiAffinityClassName = $machinePolicy.apart
        LastBackupTime = [Apus.Values]::ToLocalTime($vmStatus.backedUpAt)
        HardDrives = [Apus.Values]::ToList($hardDrives)
        NetworkAdapters = [Apus.Values]::ToList($adapters)
        DvdDrives = [Apus.Values]::ToList($dvdDrives)
        DetachedDisks = [Apus.Values]::ToList($vmStatus.machine.detached.name)
        Uptime = $uptime
        CPUUsage = $cpuUsage
        MemoryAssigned = $assignedBytes
        MemoryDemand = $demandBytes
        MemoryMinimum = if ($vmDefinition.minMemoryMiB) { [long] $vmDefinition.minMemoryMiB * 1MB }
        DynamicMemoryEnabled = $null -ne $vmDefinition.minMemoryMiB
        Volumes = [Apus.Values]::ToList($volumes)
        ProvisionedBytes = $vmSpace.provisionedByteCount
        AllocatedBytes = $vmSpace.allocatedByteCount
        Generation = if ($isUefi) { 2 } else { 1 }
        Firmware = if ($isUefi) { 'UEFI' } elseif ($null -ne $vmDefinition.firmware.kernel) { 'Kernel' } else { 'BIOS' }
        HasSecureBoot = $isUefi -and -not $vmStatus.isSecureBootInactive -and
        ($vmDefinition.secureBoot -or ($isSecureByDefault -and $null -eq $vmDefinition.secureBoot))
        HasTpm = $isUefi -and ($vmDefinition.tpm -or ($isSecureByDefault -and $null -eq $vmDefinition.tpm))
        BootOrder = [Apus.Values]::ToList($vmDefinition.boot)
        IsEncrypted = [bool] $vmDefinition.isEncrypted
        NeedsBackup = $vmDefinition.needsBackup -ne $false
        OperatingSystem = $vmStatus.guest.operatingSystem
        DataAge = if ($vmStatus.ageSeconds) { [timespan]::FromSeconds([double] $vmStatus.ageSeconds) }
        Identifier = $vmDefinition.name
    }
}
