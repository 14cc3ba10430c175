# Runs the cmdlets for replication and site failover, with a connection to each site.
# Lab: --sites 2 --nodes 1
. "$PSScriptRoot/Support.ps1"

Test-Case 'A VM is replicated' {
    $login = New-Login n1
    $null = Connect-ApusCluster @login
    $login = New-Login dr/n1
    $script:dr = Connect-ApusCluster @login -NotDefault
    $token = Invoke-Apus dr/n1 site token --quota 4G --network br0=br0 --volume csv1=csv1
    $null = Invoke-Apus n1 site add dr --address 10.71.1.1 --token $token
    Assert-Equal (Get-ApusSite).Name dr

    New-ApusVM web -MemoryStartupBytes 64MB -Image (New-GuestImage) -Bridge br0 | Start-ApusVM
    $replication = Enable-ApusVMReplication web dr -ReplicationFrequencySec 600
    Assert-Equal ($replication.Mode, $replication.Site, $replication.FrequencySec) 'Primary dr 600'
    Sync-ApusVMReplication web
    Assert-Equal (Get-ApusVMReplication -Cluster $dr).Mode Replica
}

Test-Case 'An object stays in the cluster that returned it' {
    Assert-Equal (Get-ApusVM web -Cluster $dr | Get-ApusVMReplication).Mode Replica
    Assert-Equal (Get-ApusVM web | Get-ApusVMReplication).Mode Primary
}

Test-Case 'A test failover starts a copy' {
    $null = Start-ApusVMFailover web -AsTest -Force -Cluster $dr
    Assert-Equal @(Get-ApusVM -Cluster $dr | Where-Object State -eq Running).Count 1
    Stop-ApusVMFailover web -Cluster $dr
    Assert-Equal (Get-ApusVM -Cluster $dr).Name web
}

Test-Case 'A failover is rejected while the VM runs, and succeeds after it has stopped' {
    Assert-Failure '[a-z]+' 'web' { Start-ApusVMFailover web -Force -Cluster $dr }
    Stop-ApusVM web -TurnOff
    Assert-Equal (Start-ApusVMFailover web -Force -Cluster $dr).VMName web
    Complete-ApusVMFailover web -Force -Cluster $dr
    Assert-Equal (Get-ApusVMReplication web -Cluster $dr).Mode Primary
    Remove-ApusVMReplication web -Force -Cluster $dr
    Assert-Equal (Get-ApusVMReplication -Cluster $dr) ''
}
