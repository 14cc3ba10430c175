# Runs what a Hyper-V administrator types: rows, jobs, reports, devices and previews.
# Lab: --storage local --csv-gib 1
. "$PSScriptRoot/Support.ps1"
$login = New-Login n1
$connection = Connect-ApusCluster @login
$start = Get-Date

Test-Case 'Names keep their spelling, and select only their own object' {
    $names = 'WIN11-PC01', 'file server', 'db[1]', 'db1', 'web*', 'web1', "K$([char] 0xF6)ln, `"#1`" 50%?"
    Assert-Equal ($names | New-ApusVM -MemoryStartupBytes 64MB).Name $names
    foreach ($name in $names) { Assert-Equal (Get-ApusVM $name.ToUpperInvariant() -WarningAction Ignore).Name $name }
    Assert-Equal (Get-ApusVM file-server).Name 'file server'
    Assert-Equal (Get-ApusVM 'db`[1`]').Name 'db[1]'
    Assert-Match (Get-ApusVM 'web*' 3>&1) 'not used as a wildcard'
    Assert-Failure not-found 'no VM file_server' { Remove-ApusVM file_server -Force }
    Assert-Failure not-found 'no VM file_server' { Get-ApusBackup file_server }
    Assert-Failure refused '-Name: A VM named File_Server already exists' { New-ApusVM File_Server }
    Assert-Failure invalid '-Name: ' { New-ApusVM a/b }

    Assert-Equal (Set-ApusVM win11-pc01 -NewVMName win11-pc01 -PassThru).Name win11-pc01
    Assert-Equal (Set-ApusVM win11-pc01 -NewVMName 'Office PC' -PassThru | ForEach-Object { $_.Name, $_.Identifier }) 'Office PC office-pc'
    Assert-Equal (Set-ApusVM 'office pc' -Notes text -PassThru).Name 'Office PC'

    Remove-ApusVM 'db[1]', 'web*' -Force -WarningAction Ignore
    Assert-Equal (Get-ApusVM db1, web1).Name 'db1 web1'
    Assert-Failure not-found 'no VM' { [pscustomobject] @{ Name = 'db[1]' } | Remove-ApusVM -Force }
    Remove-ApusVM * -Force
}

Test-Case 'Rows create, select and change objects' {
    "Name,Notes,IsIsolated`noffice,First floor,True`nlab,," | ConvertFrom-Csv | New-ApusNetwork | Set-Variable networks
    Assert-Equal ($networks.Name + $networks.IsIsolated) 'office lab True False'
    $null = [pscustomobject] @{ Name = 'Base Disk'; Path = New-GuestImage } | Add-ApusImage
    $rows = ConvertFrom-Csv @'
VMName,MemoryStartupBytes,ProcessorCount,Tags,Image,NewVHDSizeBytes,Fixed,Bridge,Generation,Owner
WEB,64MB,,"shop, front",Base Disk,,False,br0,,anna
007,128MB,2,test,,16MB,True,,2,ben
'@
    Assert-Match (Get-WhatIfText { $rows | New-ApusVM -WhatIf }) 'MemoryStartupBytes: 128MB.*"007 on'
    Assert-Equal (Get-ApusVM) ''
    $vms = $rows | New-ApusVM
    Assert-Equal ($vms.Name + $vms.ProcessorCount + $vms.Tags + $vms.HardDrives.IsThin) 'WEB 007 1 2 shop front test True False'
    Assert-Equal ($rows | Get-ApusVM).Id $vms.Id
    Assert-Failure invalid 'no column Name' { "Host`na" | ConvertFrom-Csv | New-ApusVM }
    Assert-Failure invalid 'row of a .*ProcessorCount' { "Name,ProcessorCount`na,many" | ConvertFrom-Csv | New-ApusVM }
    Assert-Failure invalid 'Column Fixed' { "Name,Fixed`na,maybe" | ConvertFrom-Csv | New-ApusVM }

    # An inventory supplies the settings only if the command has none. A VM object never does.
    $inventory = Get-ApusVM '007' | ConvertTo-Csv | ConvertFrom-Csv
    Set-ApusVM '007' -ProcessorCount 1
    Assert-Equal ($inventory | Set-ApusVM -AddTag old -PassThru).ProcessorCount 1
    Assert-Equal ($vms[1] | Set-ApusVM -PassThru).ProcessorCount 1
    Assert-Equal ($inventory | Set-ApusVM -PassThru).ProcessorCount 2
    $inventory | Remove-ApusVM -Force
    $null = New-ApusVM '007'
    Assert-Failure not-found 'another VM' { $inventory | Remove-ApusVM -Force }
    Remove-ApusVM '007' -Force
}

Test-Case 'Errors name the parameters that the user has typed' {
    Assert-Failure refused '-SwitchName: There is no network br0.*-Bridge br0' { New-ApusVM other -SwitchName br0 }
    Assert-Failure refused '-Network: There is no network none\. See: Get-ApusNetwork$' { New-ApusVM other -Network none }
    Assert-Failure refused '-SwitchName: .*-Bridge br0' { Add-ApusVMNetworkAdapter web -SwitchName br0 }
    Assert-Failure invalid '-ProcessorCount: 999 vCPUs' { New-ApusVM other -ProcessorCount 999 }
    Assert-Failure invalid '-Definition: "colour"' { New-ApusVM other -Definition @{ colour = 'red' } }
    Assert-Failure not-found '-Image: There is no image none' { New-ApusVM other -Image none }
    Assert-Failure invalid '-PossibleOwner: There is no node n9' { Set-ApusVM web -PossibleOwner n9 }
    Assert-Failure invalid '-AddTag: "a b"' { Set-ApusVM web -AddTag 'a b' }
    Assert-Failure refused 'Start-ApusVM web$' { Suspend-ApusVM web }
}

Test-Case '-WhatIf shows the change, its rejection and its warnings' {
    $text = Get-WhatIfText { Set-ApusVM web -MemoryStartupBytes 2GB -Priority High -WhatIf }
    Assert-Match $text 'MemoryStartupBytes: 64MB -> 2GB; Priority: normal -> high'
    Assert-Failure invalid '-MemoryMinimum: ' { Set-ApusVM web -MemoryMinimum 1GB -WhatIf }
    Assert-Failure invalid 'can only grow' { Set-ApusVMHardDiskDrive web -SizeBytes 1MB -WhatIf }
    Assert-Failure refused 'already exists' { New-ApusVM web -WhatIf }
    Assert-Failure refused 'already exists' { New-ApusNetwork office -WhatIf }
    Assert-Match (Set-ApusVM web -MemoryStartupBytes 900GB -WhatIf 3>&1) 'WEB: No node can start'
    Assert-Match (New-ApusVM large -MemoryStartupBytes 900GB -WhatIf 3>&1) 'large: No node can start'
    "Name,MemoryStartupBytes`nweb,900GB" | ConvertFrom-Csv | Set-ApusVM -WhatIf -WarningVariable warnings -WarningAction SilentlyContinue
    Assert-Match $warnings '^WEB: No node can start[^:]*$'
    Assert-Equal (Get-ApusVM).MemoryBytes 67108864
    Assert-Match (Set-ApusVM web -MemoryStartupBytes 900GB 3>&1) 'WEB: No node can start'
    Assert-Equal (Set-ApusVM web -MemoryStartupBytes 64MB 3>&1) ''
}

Test-Case 'One tag can be added or removed, and a tag keeps its firewall' {
    $rules = 'in accept tcp port 80,443 # Web, for all', 'in accept tcp port 22'
    Assert-Equal (Set-ApusRuleSet shop -Tag shop -Rule $rules | ConvertTo-Csv | ConvertFrom-Csv | Set-ApusRuleSet).Rules $rules
    Assert-Equal (Get-ApusVMFirewall web | Where-Object Comment).Comment 'Web, for all'
    Assert-Equal (Set-ApusVM web -AddTag Patched, shop -RemoveTag front, absent -PassThru).Tags 'shop patched'
    Assert-Failure loss-not-accepted '-AcceptLoss firewall' { Set-ApusVM web -RemoveTag shop }
    Assert-Match (Set-ApusVM web -RemoveTag shop -WhatIf 3>&1) 'would lose .* -AcceptLoss firewall'
    Assert-Equal (Set-ApusVM web -RemoveTag shop -AcceptLoss firewall -WhatIf 3>&1) ''
    Assert-Equal (Get-ApusRuleSet shop | Get-ApusVM).Name WEB
    Assert-Equal (Set-ApusVM web -NeedsBackup $false -PassThru).NeedsBackup $false
    Assert-Equal ((Get-ApusCluster).Notices -match 'backup') ''
    Assert-Equal (Set-ApusVM web -NeedsBackup $true -PassThru).NeedsBackup $true
    Assert-Match (Get-ApusCluster).Notices 'New-ApusBackupPlan'
}

Test-Case 'A power cmdlet warns about a VM that has the state already' {
    Assert-Equal (Stop-ApusVM web 3>&1) 'WEB is already stopped.'
    Assert-Equal (Get-ApusVM | Where-Object State -eq Off | Start-ApusVM -PassThru).State Running
    Assert-Equal @(Start-ApusVM web 3>&1; Resume-ApusVM web 3>&1) 'WEB is already running. WEB is already running.'
    Assert-Failure refused 'Stop-ApusVM' { Remove-ApusVM web -WhatIf }
    Assert-Equal (Suspend-ApusVM web -PassThru | Start-ApusVM -PassThru).State Running
    Assert-Equal (Stop-ApusVM web -Save -PassThru).State Saved
    Assert-Equal (Save-ApusVM web 3>&1) 'WEB is already saved.'
    Remove-ApusVMSavedState web -Force
    Start-ApusVM web -PassThru | Suspend-ApusVM
    Assert-Failure refused '-TurnOff.*Resume-ApusVM' { Stop-ApusVM web }
    Assert-Match (Stop-ApusVM web -Force 3>&1) 'powered off'
    Assert-Equal (Resume-ApusNode n1 3>&1) 'n1 is not paused.'
}

Test-Case '-AsJob returns a job for each VM, and -Force powers off a guest that does not shut down' {
    $null = New-ApusVM empty -MemoryStartupBytes 64MB
    $jobs = Get-ApusVM | Start-ApusVM -AsJob -PassThru
    Assert-Equal ($jobs | Receive-Job -Wait).State 'Running Running'
    $job = Remove-ApusVM empty -Force -AsJob | Wait-Job
    Assert-Equal ($job.State, $job.JobStateInfo.Reason.InnerException.Code) 'Failed refused'
    Assert-Failure '' 'empty is not stopped.*Stop-ApusVM empty$' { $job | Receive-Job }
    Assert-Failure '' '-SwitchName: ' { New-ApusVM other -SwitchName none -AsJob | Receive-Job -Wait }
    Assert-Equal (Stop-ApusVM empty -AsJob -WhatIf) ''
    & (Get-Module Apus) { $script:ShutdownSeconds = 1 }
    Assert-Match (Stop-ApusVM empty -Force 3>&1) 'powered off, because its guest did not shut down'
    Remove-ApusVM empty -Force
}

Test-Case 'Checkpoints keep their names' {
    'Before patching [1]', 'Before patching 1', 'After' | ForEach-Object { Checkpoint-ApusVM web $_ }
    $rows = Get-ApusVMCheckpoint web 'before patching [1]' -WarningAction Ignore | ConvertTo-Csv | ConvertFrom-Csv
    $rows | Remove-ApusVMCheckpoint -Force
    Assert-Equal ((Get-ApusVMCheckpoint web).Name | Sort-Object) 'After Before patching 1'
    Assert-Failure invalid 'Apus.Checkpoint' { Get-ApusVMCheckpoint web | Remove-ApusVM -Force }
    Get-ApusVM web | Remove-ApusVMCheckpoint -Name before* -Force -AsJob | Receive-Job -Wait
    Assert-Equal (Get-ApusVMCheckpoint web).Name After
}

Test-Case 'Each cell of a report has a value' {
    Wait-Until { $null -ne (Get-ApusVM web).CPUUsage }
    $row = Get-ApusVolume csv1 | Get-ApusVM | ConvertTo-Csv | ConvertFrom-Csv
    Assert-Equal ($row.Tags, $row.Volumes, $row.Firmware, $row.IsEncrypted, $row.MemoryAssigned) 'shop, patched csv1 BIOS False 67108864'
    Assert-Match "$($row.HardDrives) $($row.NetworkAdapters)" '^system \(\d+MB\) lan \(52:54:\S+ on br0\)$'
    Assert-Match "$($row.Uptime) $($row.CPUUsage) $($row.ProvisionedBytes) $($row.AllocatedBytes)" '^00:\d\d:\d\d \d+ \d{7,} \d{7,}$'
    Assert-Equal ([timespan] $row.Uptime -gt 0) $true
    $reports = { Get-ApusVM }, { Get-ApusCluster }, { Get-ApusQuorum }, { Get-ApusNode }, { Get-ApusDisk }, { Get-ApusVolume }, { Get-ApusImage },
    { Get-ApusNetwork }, { Get-ApusRuleSet }, { Get-ApusTask }, { Get-ApusEvent }, { Get-ApusVMFirewall web }, { Get-ApusVMFirmware web },
    { Get-ApusVMCheckpoint web }, { Get-ApusVMHardDiskDrive web }, { Get-ApusVMNetworkAdapter web }, { $connection }
    foreach ($report in $reports) { Assert-Readable (& $report) }
    Get-ApusVMCheckpoint web | Remove-ApusVMCheckpoint -Force
    Assert-Equal (Get-ApusVolume).IsOvercommitted $false
    Add-ApusVMHardDiskDrive web large -SizeBytes 8GB
    $volume = Get-ApusVolume
    Assert-Equal ($volume.IsOvercommitted, ($volume.AllocatedBytes -lt $volume.SizeBytes), $volume.VMs[0]) 'True True web'
}

Test-Case 'Events are filtered by time, object, user and text, and have their changes' {
    $change = (Get-ApusVM web | Get-ApusEvent -After $start -User powershell -Message '900 GiB' | Select-Object -First 1).Changes[0]
    Assert-Equal ($change.Setting, $change.Old, $change.New) 'memory 64 MiB 900 GiB'
    Assert-Match (Get-ApusEvent shop -Message 443 | Out-String -Width 300) 'rules: added in accept tcp port 80,443'
    Assert-Equal (Get-ApusEvent -Object web -Before $start) ''
    Assert-Equal (Get-ApusEvent -After (Get-Date).AddMinutes(1)) ''
    Assert-Equal (Get-ApusEvent -User nobody) ''
    Assert-Equal (Get-ApusEvent -VMName web -Newest 3).VMName 'web web web'
}

Test-Case 'An ISO image goes into a DVD drive' {
    $bytes = [byte[]]::new(1MB)
    [Text.Encoding]::ASCII.GetBytes("$([char] 1)CD001$([char] 1)").CopyTo($bytes, 32768)
    [IO.File]::WriteAllBytes("$PWD/setup.iso", $bytes)
    $null = Add-ApusImage 'Setup 24H2' "$PWD/setup.iso"
    Assert-Failure invalid 'Add-ApusImage' { New-ApusVM pc -Image "$PWD/setup.iso" }
    $vm = New-ApusVM pc -MemoryStartupBytes 64MB -NewVHDSizeBytes 16MB -Image 'Setup 24H2' -Generation 2 -Bridge br0
    Assert-Equal ($vm.DvdDrives.Path, $vm.HardDrives.SizeBytes) 'setup-24h2 16777216'
    Assert-Failure refused 'use it: pc' { Remove-ApusImage setup* -WhatIf }
    Assert-Equal (Set-ApusVMDvdDrive pc -Path $null -PassThru).DvdDrives.Path ''
    Add-ApusVMDvdDrive pc
    Assert-Failure invalid '-Number' { Set-ApusVMDvdDrive pc -Path 'Setup 24H2' }
    Set-ApusVMDvdDrive pc -Number 1 -Path 'Setup 24H2'
    Assert-Equal (Get-ApusVMDvdDrive pc | Where-Object Path).Number 1
}

Test-Case 'Firmware, Secure Boot and the TPM' {
    function Get-Firmware { $firmware = Get-ApusVMFirmware pc; $firmware.Generation, $firmware.SecureBoot, $firmware.TpmEnabled }
    Assert-Equal (Get-Firmware) '2 On False'
    Set-ApusVMFirmware pc -EnableSecureBoot Off
    Enable-ApusVMTPM pc
    Assert-Equal (Get-Firmware) '2 Off True'
    Set-ApusVMFirmware pc -EnableSecureBoot On
    Disable-ApusVMTPM pc
    Assert-Equal (Get-Firmware) '2 On False'
    Assert-Failure loss-not-accepted '-AcceptLoss secure-boot' { Set-ApusVMFirmware pc -Generation 1 }
    Set-ApusVMFirmware pc -Generation 1 -AcceptLoss secure-boot
    Assert-Equal (Get-Firmware) '1 Off False'
    Assert-Failure invalid 'A TPM requires UEFI.*-Generation 2' { Enable-ApusVMTPM pc }
    $vm = New-ApusVM unsigned -Generation 2 -EnableSecureBoot Off -EnableTPM
    Assert-Equal ($vm.Firmware, $vm.HasSecureBoot, $vm.HasTpm) 'UEFI False True'
}

Test-Case 'Devices can be added and removed, also from the boot order' {
    "VMName,DiskName,SizeBytes,Bus`npc,data,8MB,sata" | ConvertFrom-Csv | Add-ApusVMHardDiskDrive
    Assert-Equal (Get-ApusVMHardDiskDrive pc).Bus 'virtio sata'
    Add-ApusVMNetworkAdapter pc -SwitchName office -StaticMacAddress 00155D0A0B0C
    Get-ApusVMNetworkAdapter pc lan2 | Connect-ApusVMNetworkAdapter -SwitchName lab
    Assert-Equal (Get-ApusVMNetworkAdapter pc)[1] 'lan2 (00:15:5d:0a:0b:0c on lab)'
    Assert-Equal (Get-ApusNetwork lab | Get-ApusVM).Name pc
    Set-ApusVMFirmware pc -BootOrder data, (Get-ApusVMNetworkAdapter pc lan2), system
    Assert-Equal (Set-ApusVMFirmware pc -FirstBootDevice (Get-ApusVMDvdDrive pc)[0] -PassThru).BootOrder 'cdrom data network.lan2 system'

    Assert-Failure invalid '-DiskName' { Remove-ApusVMHardDiskDrive pc }
    Get-ApusVMDvdDrive pc | Remove-ApusVMDvdDrive
    Remove-ApusVMNetworkAdapter pc -Name lan2
    Get-ApusVMHardDiskDrive pc data | Remove-ApusVMHardDiskDrive
    $vm = Get-ApusVM pc
    Assert-Equal ($vm.BootOrder + $vm.DvdDrives.Count + $vm.NetworkAdapters.Name + $vm.DetachedDisks) 'system 0 lan data'
    Set-ApusVMHardDiskDrive pc -Bus sata
    $disk = (Add-ApusVMHardDiskDrive pc data -PassThru).HardDrives[1]
    Assert-Equal ($disk.SizeBytes, $disk.Bus) '8388608 sata'
    Assert-Failure '' 'NonInteractive' { Remove-ApusVMHardDiskDrive pc data -Delete }
    Remove-ApusVMHardDiskDrive pc data -Delete -Force
    $vm = Get-ApusVM pc
    Assert-Equal ($vm.HardDrives.Name, $vm.DetachedDisks.Count) 'system 0'
}
