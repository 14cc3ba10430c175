# Runs the example of Docs/powershell.md, and then the other cmdlets that change a cluster's members.
# Lab: --nodes 3 --unjoined
. "$PSScriptRoot/Support.ps1"

Test-Case 'The example creates a cluster, migrates a VM and drains a node' {
    Set-Content New-Prod.ps1 ([regex]::Match($manual, '(?s)```powershell\n(.*?)```').Groups[1].Value)
    $credential = New-Administrator n1
    $null = New-Administrator n2
    $consoles = (Get-Console n1), (Get-Console n2)
    $output = ./New-Prod.ps1 -Server $consoles.url -Fingerprint $consoles.fingerprint -Credential $credential -Image (New-GuestImage)
    $output | Out-Host

    $quick, $live, $drained = $output | Where-Object { $_.PSObject.TypeNames -contains 'Apus.VM' }
    Assert-Equal ($quick, $live, $drained).State 'Running Running Running'
    Assert-Match ($quick, $live, $drained).Node '^(n1 n2 n1|n2 n1 n2)$'
    Assert-Equal (Invoke-ApusApi /v1/migrations).order.kind 'live live quick'
    Assert-Equal (Get-ApusNode $live.Node).State Paused
    $cluster = Get-ApusCluster
    Assert-Equal ($cluster.Name, $cluster.HasQuorum, "$($cluster.Nodes)") 'prod True n1 n2'
    Assert-Equal (Get-ApusQuorum).VotesPresent 3
    Assert-Equal (Get-ApusDisk | Where-Object Lun -eq 2).Volume csv1

    Resume-ApusNode $live.Node -Failback
    Assert-Equal (Get-ApusVM web).Node $live.Node
    Stop-ApusVM web -TurnOff
}

Test-Case 'The witness can be removed and set again' {
    Set-LongTimeout n1
    Assert-Equal (Set-ApusQuorum -NoWitness).Witness ''
    Assert-Equal (Set-ApusQuorum -DiskWitness (Get-ApusDisk | Where-Object Lun -eq 1)).VotesTotal 3
}

Test-Case 'A node can be added and evicted' {
    $console = Get-Console n3
    $third = Connect-ApusCluster $console.url -Credential (New-Administrator n3) -Fingerprint $console.fingerprint -NotDefault
    New-ApusJoinToken -Cluster $third | Add-ApusNode
    Assert-Equal (Get-ApusNode).Name 'n1 n2 n3'
    Remove-ApusNode n3 -Force
    Assert-Equal (Get-ApusNode).Name 'n1 n2'
}
