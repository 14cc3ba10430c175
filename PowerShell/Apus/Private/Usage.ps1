# The properties of a VM that need a request of their own. The connection keeps the replies, so that a pipeline does not repeat them.

# Returns a table that $Read has filled recently. If a request fails, the table is empty and the cmdlet continues.
function Get-RecentTable([string] $TableName, [int] $MaximumSeconds, [scriptblock] $Read) {
    $state = $connection.GetState()
    $recent = $state[$TableName]
    if ($recent -and $recent.Age.Elapsed.TotalSeconds -lt $MaximumSeconds) { return $recent.Table }
    $table = @{}
    try { & $Read } catch [Apus.ApiException] {
        Write-NodeWarning "Cannot get the $TableName of VMs. $($_.Exception.Message)"
        return $table
    }
    $state[$TableName] = @{ Table = $table; Age = [Diagnostics.Stopwatch]::StartNew() }
    $table
}

# Returns the load of each running VM by its identifier. The nodes measure it every two seconds.
function Get-VMLoad {
    Get-RecentTable 'CPU usage' 2 {
        foreach ($nodeLoad in Invoke-Route 'GET /v1/load') {
            foreach ($machineLoad in $nodeLoad.machines) { $table[$machineLoad.name] = $machineLoad }
        }
    }
}

# Returns the label of each volume by the ID of its disk.
function Get-VolumeLabel([int] $MaximumSeconds = 60) {
    Get-RecentTable 'volumes' $MaximumSeconds {
        foreach ($sharedDiskStatus in Invoke-Route 'GET /v1/disks') { $table[$sharedDiskStatus.id] = $sharedDiskStatus.content.clusterSharedVolume.label }
    }
}

# Returns the labels again if they lack a disk, but only once for each list of VMs.
function Update-VolumeLabel([hashtable] $Lookup, [string] $DiskId) {
    if ($null -eq $Lookup.Labels -and $connection.GetState()['volumes']) { $Lookup.Labels = Get-VolumeLabel }
    if ($Lookup.IsCurrent -or ($Lookup.Labels -and $Lookup.Labels[$DiskId])) { return }
    $Lookup.Labels = Get-VolumeLabel 0
    $Lookup.IsCurrent = $true
}
