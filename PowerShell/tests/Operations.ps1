# Runs the cmdlets for VMs, storage, networks, backups, tasks and events.
# Lab: --nodes 2
. "$PSScriptRoot/Support.ps1"
Set-LongTimeout n1
$login = New-Login n1
$null = Connect-ApusCluster @login

Test-Case 'Images and networks' {
    Assert-Equal (Add-ApusImage base (New-GuestImage)).Name base
    Assert-Equal (New-ApusNetwork Office -Notes 'first').Name office
    Assert-Failure '[a-z]+' 'office' { New-ApusNetwork office -Notes 'second' }
    Assert-Equal (Get-ApusNetwork off*).Notes first
}

Test-Case 'New-ApusVM never changes an existing VM' {
    $vm = New-ApusVM web -MemoryStartupBytes 64MB -Image base -Bridge br0 -Tag shop
    Assert-Equal ($vm.Name, $vm.State, $vm.MemoryBytes, $vm.HardDrives.IsThin) 'web Stopped 67108864 True'
    Assert-Failure '[a-z]+' 'web' { New-ApusVM web -MemoryStartupBytes 128MB }
    Assert-Failure invalid 'multiple of 1MB' { New-ApusVM other -MemoryStartupBytes 4096 }
    Assert-Failure invalid 'colour' { New-ApusVM other -Definition @{ colour = 'red' } }
    Assert-Failure '[a-z]+' 'no encryption key' { New-ApusVM other -Encrypted }
    Assert-Equal (Get-ApusVM).MemoryBytes 67108864
}

Test-Case 'Set-ApusVM changes only the given settings, and text stays text' {
    $script:notes = "`$(exit) 'a' `"b`" <c> \ $([char] 0xE4)$([char] 0x6F22)"
    Set-ApusVM web -Notes $notes -Priority High -PreferredOwner n1 -AntiAffinityClassName front
    $vm = Set-ApusVM web -Notes $notes -PreferredOwner @() -PassThru
    Assert-Equal ($vm.Notes, $vm.Tags[0], $vm.Priority, $vm.PreferredOwners.Count, $vm.AntiAffinityClassName) "$notes shop High 0 front"
    Assert-Equal (Set-ApusVM web -AntiAffinityClassName '' -PassThru).AntiAffinityClassName ''
    Add-ApusVMHardDiskDrive web data -SizeBytes 16MB
    Set-ApusVMHardDiskDrive web data -SizeBytes 32MB -MaximumIOPS 500
    $disk = (Get-ApusVM web).HardDrives[1]
    Assert-Equal ($disk.Name, $disk.SizeBytes, $disk.MaximumIOPS) 'data 33554432 500'
    Assert-Failure not-found 'Its disks are: system, data' { Set-ApusVMHardDiskDrive web log -SizeBytes 1GB }
    New-ApusVM local -Bridge br0 | Connect-ApusVMNetworkAdapter -Network office
    Assert-Equal (Get-ApusNetwork office).VMs local
    Remove-ApusVM local -Force
}

Test-Case 'Firewall rule sets' {
    $packet = @{ Protocol = 'TCP'; Port = 22; Source = '192.0.2.7'; Destination = '192.0.2.10' }
    Assert-Equal (Test-ApusVMFirewall web @packet).IsAccepted True
    Assert-Equal (Set-ApusRuleSet Shop -Tag shop -Rule 'in accept tcp port 80,443' -Notes first).VMs web
    $trace = Get-ApusVM web | Test-ApusVMFirewall @packet
    Assert-Equal ($trace.IsAccepted, $trace.Origin) 'False Policy'
    $set = Set-ApusRuleSet shop -Rule ((Get-ApusRuleSet shop).Rules + 'in accept tcp port 22')
    Assert-Equal ($set.Tags + $set.Rules.Count + $set.Notes + $set.Priority) 'shop 2 first 100'
    $trace = Test-ApusVMFirewall web @packet
    Assert-Equal ($trace.IsAccepted, $trace.RuleSet, $trace.Position) 'True shop 2'
    Assert-Equal (Test-ApusVMFirewall web -Protocol ICMP -Source 2001:db8::7 -Destination 2001:db8::10).IsAccepted False
    Assert-Equal (Get-ApusVMFirewall web | Where-Object RuleSet).Rule $set.Rules
    Assert-Failure invalid 'allow' { Set-ApusRuleSet shop -Rule 'in allow' }
    Assert-Failure loss-not-accepted '-AcceptLoss firewall' { Set-ApusVM web -Tag patched }
    Assert-Failure loss-not-accepted 'rule set shop' { Remove-ApusRuleSet shop -Force }
    $previews = { Set-ApusVM web -Tag patched -WhatIf }, { Set-ApusRuleSet shop -Tag @() -WhatIf }, { Remove-ApusRuleSet shop -WhatIf }
    foreach ($preview in $previews) { Assert-Equal ("$(& $preview 3>&1)" -match 'web would lose .* -AcceptLoss firewall') $true }
    Assert-Equal (Get-ApusRuleSet | Set-ApusRuleSet -Tag @() -AcceptLoss firewall).VMs ''
    Get-ApusRuleSet | Remove-ApusRuleSet -Force
    Assert-Equal @(Get-ApusRuleSet).Count 0
    Assert-Equal (Test-ApusVMFirewall web @packet).IsAccepted $false
}

Test-Case '-WhatIf changes nothing, and a removal needs confirmation' {
    $before = (Get-ApusEvent -Newest 1).Id
    Start-ApusVM web -WhatIf
    & { $WhatIfPreference = $true; Get-ApusVM | Start-ApusVM; New-ApusVM other; Invoke-ApusApi /v1/machines/web -Method Delete }
    Assert-Failure '' 'NonInteractive' { Remove-ApusVM web }
    Assert-Equal (Get-ApusVM).State Stopped
    Assert-Equal (Get-ApusEvent -After $before -VMName *?) ''
}

Test-Case 'A failure does not stop the other objects of a pipeline' {
    $found = 'missing', 'web' | Get-ApusVM -ErrorAction SilentlyContinue -ErrorVariable failures
    Assert-Equal $found.Name web
    Assert-Equal ($failures[-1].CategoryInfo.Category, $failures[-1].FullyQualifiedErrorId) 'ObjectNotFound not-found,Get-ApusVM'
    foreach ($name in '..', 'web/../../nodes', 'web[', '') { Assert-Failure '(invalid|not-found)' '' { Get-ApusVM $name } }
    Assert-Failure invalid 'Apus.VM' { Get-ApusNode | Start-ApusVM }
}

Test-Case 'An object does not select a later VM with the same name' {
    $first = New-ApusVM again
    $first | Remove-ApusVM -Force
    $second = New-ApusVM again
    Assert-Failure not-found 'another VM' { $first | Remove-ApusVM -Force }
    $second | Remove-ApusVM -Confirm:$false
}

Test-Case 'The Tab key completes names' {
    foreach ($sample in @{ 'Start-ApusVM w' = 'web'; 'Move-ApusVM web -Node n' = 'n1 n2'; 'New-ApusVM x -Image ' = 'base' }.GetEnumerator()) {
        Assert-Equal (TabExpansion2 $sample.Key $sample.Key.Length).CompletionMatches.CompletionText $sample.Value
    }
}

Test-Case 'Power states' {
    Assert-Equal (Start-ApusVM web -PassThru).State Running
    Assert-Equal (Suspend-ApusVM web -PassThru).State Paused
    Assert-Equal (Resume-ApusVM web -PassThru).State Running
    Assert-Equal (Update-ApusVMProcess web -PassThru).State Running
    Assert-Equal (Save-ApusVM web -PassThru).State Saved
    Assert-Equal (Start-ApusVM web -PassThru).State Running
    Assert-Equal (Restart-ApusVM web -Type Reset -PassThru).State Running
}

Test-Case 'A pipeline migrates the VMs of a node, and reports progress' {
    $source = (Get-ApusVM web).Node
    $null = Invoke-Lab limit 20Mbit
    $shell = [powershell]::Create().AddScript({
            param($Login, $Source)
            $null = Connect-ApusCluster @Login
            Get-ApusVM -Node $Source | Move-ApusVM -MigrationType Live
        }).AddArgument($login).AddArgument($source)
    $null = $shell.Invoke()
    $null = Invoke-Lab limit none
    Assert-Equal $shell.Streams.Error ''
    Assert-Match $shell.Streams.Progress.Activity 'web'
    Assert-Equal (Get-ApusVM -Node $source) ''
    $destination = (Get-ApusVM web).Node
    Assert-Failure refused "$destination.* -Node" { Move-ApusVM web $destination }
    Assert-Failure refused "$destination.* -Node" { Move-ApusVM web $destination -WhatIf }
    $job = "Name,Node`nweb,$source" | ConvertFrom-Csv | Move-ApusVM -AsJob -PassThru
    Assert-Equal ($job | Receive-Job -Wait).Node $source
    Assert-Equal (Get-ApusNode $source | Get-ApusVM).Name web
    Assert-Equal (Get-ApusNode $destination | Get-ApusVM) ''
}

Test-Case 'Checkpoints' {
    Checkpoint-ApusVM web first
    Assert-Equal (Checkpoint-ApusVM web second -IncludeMemory -PassThru).IncludesMemory $true
    Assert-Equal (Stop-ApusVM web -TurnOff -PassThru).State Stopped
    Restore-ApusVMCheckpoint web second -Force
    Assert-Equal (Get-ApusVM web).State Saved
    Get-ApusVMCheckpoint web sec* | Restore-ApusVMCheckpoint -Force
    Assert-Equal (Get-ApusVM | Get-ApusVMCheckpoint).Name 'first second'
    Start-ApusVM web
    Stop-ApusVM web -TurnOff
    Get-ApusVMCheckpoint web | Remove-ApusVMCheckpoint -Force
    Assert-Equal (Get-ApusVMCheckpoint web) ''
}

Test-Case 'Volumes' {
    $volume = Get-ApusDisk | Where-Object IsEmpty | New-ApusVolume csv2
    Move-ApusVMStorage web $volume
    Assert-Equal ((Get-ApusVolume csv2).FreeBytes -lt $volume.FreeBytes) $true
    Assert-Failure '[a-z]+' 'web' { Remove-ApusVolume csv2 -Force }
    Assert-Failure refused 'used by web' { New-ApusVolume csv3 $volume.Disk }
    Move-ApusVMStorage web csv1
    Remove-ApusVolume csv2 -Force
    Assert-Equal (Get-ApusVolume).Name csv1
}

Test-Case 'Backups' {
    $plan = New-ApusBackupPlan nightly "$PWD/repository" -At 02:00 -Tag shop
    Assert-Equal ($plan.At, $plan.VMs[0]) '02:00:00 web'
    Assert-Failure '[a-z]+' 'nightly' { New-ApusBackupPlan nightly "$PWD/repository" }
    Assert-Equal (Invoke-ApusApi /v1/cluster/repositories)[0].hasUnsavedKey $true
    $key = Export-ApusBackupKey backup.key | Get-Content
    Assert-Equal $key (Invoke-ApusApi /v1/cluster/backup-key).key
    Assert-Equal ((Invoke-ApusApi /v1/cluster/repositories | ConvertTo-Json -Depth 5) -match 'hasUnsavedKey') $false
    Backup-ApusVM web
    $copy = Get-ApusBackup web | Select-Object -First 1 | Restore-ApusVM -NewVMName copy
    Assert-Equal ($copy.Name, $copy.Notes) "copy $notes"
    Assert-Readable (Get-ApusBackup web)
    Assert-Readable (Get-ApusBackupPlan)
    Get-ApusBackupPlan | Remove-ApusBackupPlan -Force -AcceptLoss backup
    Assert-Equal (Get-ApusBackupPlan) ''
}

Test-Case 'Templates' {
    Set-ApusVM copy -NewVMName debian
    Set-ApusVM debian -IsTemplate $true
    Assert-Equal (Get-ApusTemplate).Name debian
    $vm = New-ApusVM app -Template debian -ProcessorCount 2 -Bridge br0
    Assert-Equal ($vm.Name, $vm.ProcessorCount, $vm.NetworkAdapters.Bridge) 'app 2 br0'
    Assert-Equal (Get-ApusVM).Name 'app web'
}

Test-Case 'Tasks and events' {
    $null = Invoke-Lab limit 1Mbit
    $vm = Start-ApusVM web -PassThru
    $migration = Invoke-ApusApi /v1/machines/web/migration -Method Post -Body @{
        vm = 'web'; destination = (Get-ApusNode | Where-Object Name -ne $vm.Node).Name; kind = 'live'
        maxBlackoutMilliseconds = 300; autoConverge = $true; postCopy = $false
    }
    $task = Get-ApusTask | Where-Object Id -eq $migration.id
    Assert-Equal ($task.State, $task.Subject) 'Running web'
    $task | Stop-ApusTask
    Assert-Failure '[a-z]+' '' { $task | Wait-ApusTask }
    Assert-Match (Get-ApusTask $task.Id).State '^Cancel'
    Assert-Equal (Get-ApusVM web).Node $vm.Node
    $events = Get-ApusEvent -VMName web -Newest 2
    Assert-Equal ($events.Count, ($events[0].Time -is [datetime])) '2 True'
}

Test-Case 'Removals' {
    Stop-ApusVM web -TurnOff
    Remove-ApusVM *, debian -Force
    Remove-ApusNetwork office, restored-copies -Force
    Remove-ApusImage base -Force
    Assert-Equal @(Get-ApusVM; Get-ApusTemplate; Get-ApusNetwork; Get-ApusImage).Count 0
}
