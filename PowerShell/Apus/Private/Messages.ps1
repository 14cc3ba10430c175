# Rewrites the messages of a node, which name fields of a definition and apus commands, with parameters and cmdlets.

# The cmdlet for each apus command. A pattern matches the whole command, and each * matches one argument.
$script:CmdletsForCommands = [ordered] @{
    'vm list' = 'Get-ApusVM'
    'vm list --templates' = 'Get-ApusTemplate'
    'vm list --deleted' = 'Invoke-ApusApi /v1/deleted-machines'
    'vm show *' = 'Get-ApusVM {0} | Format-List'
    'vm start *' = 'Start-ApusVM {0}'
    'vm start * --on *' = 'Move-ApusVM {0} {1}; Start-ApusVM {0}'
    'vm stop *' = 'Stop-ApusVM {0}'
    'vm stop * --force' = 'Stop-ApusVM {0} -TurnOff'
    'vm restart *' = 'Restart-ApusVM {0}'
    'vm restart * --force' = 'Stop-ApusVM {0} -TurnOff; Start-ApusVM {0}'
    'vm resume *' = 'Resume-ApusVM {0}'
    'vm save * --discard' = 'Remove-ApusVMSavedState {0}'
    'vm delete *' = 'Remove-ApusVM {0}'
    'vm deploy * *' = 'New-ApusVM {1} -Template {0}'
    'vm (?:migrate|move) *' = 'Move-ApusVM {0}'
    'vm (?:migrate|move) * --to ([^\s/]+)' = 'Move-ApusVM {0} -Node {1}'
    'vm migrate * --to ([^\s/]+) --quick' = 'Move-ApusVM {0} -Node {1} -MigrationType Quick'
    'vm migrate * --plan' = 'Move-ApusVM {0} -WhatIf'
    'vm (?:migrate|backup) * --cancel' = 'Get-ApusTask | Where-Object Subject -eq {0} | Where-Object State -eq Running | Stop-ApusTask'
    'vm move-disks * *' = 'Move-ApusVMStorage {0} {1}'
    'vm delete-disk * *' = 'Remove-ApusVMHardDiskDrive {0} {1} -Delete'
    'vm convert-disks * thin' = 'Invoke-ApusApi /v1/machines/{0}/convert-disks -Method Post -Body @{{ isThin = $true }}'
    'vm convert-disks * thick' = 'Invoke-ApusApi /v1/machines/{0}/convert-disks -Method Post -Body @{{ isThin = $false }}'
    'vm cancel-removal *' = 'Invoke-ApusApi /v1/machines/{0}/pending-removals -Method Delete'
    'vm replace-qemu --outdated' = 'Get-ApusVM | Where-Object IsQemuOutdated | Update-ApusVMProcess'
    'vm snapshot list *' = 'Get-ApusVMCheckpoint {0}'
    'vm snapshot delete * *' = 'Remove-ApusVMCheckpoint {0} {1}'
    'vm set(?: --help)?' = 'Get-Help Set-ApusVM'
    'vm set * cdrom=empty' = 'Get-ApusVMDvdDrive {0} | Set-ApusVMDvdDrive -Path $null'
    'vm set * disk\.([^=]+)=none' = 'Remove-ApusVMHardDiskDrive {0} {1}'
    'vm set * minMemory=none' = 'Set-ApusVM {0} -MemoryMinimumBytes 0'
    'vm set * needsBackup=no' = 'Set-ApusVM {0} -NeedsBackup $false'
    'vm set * owners=any' = 'Set-ApusVM {0} -PossibleOwner @()'
    'vm set * owners=*' = 'Set-ApusVM {0} -PossibleOwner {1}'
    'vm set * secureBoot=no' = 'Set-ApusVMFirmware {0} -EnableSecureBoot Off'
    'vm set * secureBoot=yes' = 'Set-ApusVMFirmware {0} -EnableSecureBoot On'
    'vm set * template=no' = 'Set-ApusVM {0} -IsTemplate $false'
    'node list' = 'Get-ApusNode'
    'node token' = 'New-ApusJoinToken'
    'node add *' = 'Add-ApusNode {0}'
    'node evict *' = 'Remove-ApusNode {0}'
    'node pause * --drain' = 'Suspend-ApusNode {0} -Drain'
    'node resume *' = 'Resume-ApusNode {0}'
    'node resume * --failback' = 'Resume-ApusNode {0} -Failback'
    'cluster (?:status|protection)' = 'Get-ApusCluster | Format-List'
    'cluster create *(?: --nodes \S+)?' = 'New-ApusCluster {0}'
    'cluster quorum' = 'Get-ApusQuorum'
    'cluster quorum set --witness (?:auto|disk:\S+)' = 'Set-ApusQuorum -DiskWitness DISK'
    'validate' = 'Test-ApusCluster'
    'validate --tests *' = 'Test-ApusCluster -Include {0}'
    '(?:disk|volume) list' = 'Get-ApusVolume or Get-ApusDisk'
    'disk init * --label *' = 'New-ApusVolume {1} {0}'
    'disk remove *' = 'Remove-ApusVolume {0}'
    'image list' = 'Get-ApusImage'
    'image add --help' = 'Get-Help Add-ApusImage'
    'image add *\.iso' = 'Add-ApusImage {0} URL'
    'image remove *' = 'Remove-ApusImage {0}'
    'network list' = 'Get-ApusNetwork'
    'network show *' = 'Get-ApusNetwork {0}'
    'network add --help' = 'Get-Help New-ApusNetwork'
    'network remove *' = 'Remove-ApusNetwork {0}'
    'firewall list' = 'Get-ApusRuleSet'
    'firewall add *' = 'Set-ApusRuleSet {0}'
    'backup list' = 'Get-ApusBackupPlan'
    'backup list *' = 'Get-ApusBackup {0}'
    'backup show *' = 'Get-ApusBackupPlan {0}'
    'backup add --help' = 'Get-Help New-ApusBackupPlan'
    'backup add * --to *' = 'New-ApusBackupPlan {0} {1}'
    'backup key --output *' = 'Export-ApusBackupKey {0}'
    'backup restore *' = 'Get-ApusBackup {0} | Select-Object -First 1 | Restore-ApusVM'
    'backup repository list' = 'Invoke-ApusApi /v1/cluster/repositories'
    'site list' = 'Get-ApusSite'
    'replica list' = 'Get-ApusVMReplication'
    'replica add * --to *' = 'Enable-ApusVMReplication {0} {1}'
    'replica remove *' = 'Remove-ApusVMReplication {0}'
    'replica failover *' = 'Start-ApusVMFailover {0}'
    'replica test * --stop' = 'Stop-ApusVMFailover {0}'
    'replica commit *' = 'Complete-ApusVMFailover {0}'
    'replica points *' = 'Invoke-ApusApi /v1/machines/{0}/recovery-points'
    'device list' = 'Invoke-ApusApi /v1/cluster/device-mappings'
    'encryption status' = 'Invoke-ApusApi /v1/encryption'
    'events' = 'Get-ApusEvent'
    '(?:tasks|migration list)' = 'Get-ApusTask'
    'task show *' = 'Get-ApusTask {0}'
    'task cancel *' = 'Get-ApusTask {0} | Stop-ApusTask'
}

# The arguments for each option of an apus command. The first one applies whose parameter the cmdlet has.
# -Force is never the equivalent of --force.
$script:ArgumentsForOptions = @{
    '--accept-loss' = 'AcceptLoss'; '--to' = 'Node', 'Site'; '--force' = 'TurnOff'; '--quick' = 'MigrationType Quick'
    '--max-downtime' = 'MaximumDowntimeMs'; '--post-copy' = 'PostCopy'; '--compression' = 'Compress'; '--bandwidth' = 'MaximumBandwidth'
    '--restart-vms' = 'RestartVM'; '--drain' = 'Drain'; '--failback' = 'Failback'; '--as' = 'NewVMName'; '--label' = 'Name'
    '--token' = 'JoinToken'; '--nodes' = 'Node'; '--disk' = 'Disk', 'DiskName'; '--user' = 'Credential'; '--password-file' = 'Credential'
    '--witness disk:' = 'DiskWitness '; '--witness share:' = 'FileShareWitness '
}

# The parameters for each field of a definition file or a request. A field that is not listed has the name of its parameter.
$script:ParametersForFields = @{
    name = 'NewVMName', 'SnapshotName', 'Name'; displayName = 'NewVMName'; description = 'Notes'; note = 'Notes'; tags = 'Tag', 'AddTag'
    memory = 'MemoryStartupBytes'; memoryMiB = 'MemoryStartupBytes'; minMemory = 'MemoryMinimumBytes'; minMemoryMiB = 'MemoryMinimumBytes'
    vcpus = 'ProcessorCount'; template = 'IsTemplate', 'Template'; pciDevices = 'PciDevice'; usbDevices = 'UsbDevice'
    firmware = 'Generation'; secureBoot = 'EnableSecureBoot'; tpm = 'EnableTPM'; boot = 'BootOrder', 'FirstBootDevice'
    cdrom = 'Path', 'Image'; cdroms = 'Path', 'Image'; 'disks.name' = 'DiskName'; size = 'SizeBytes', 'NewVHDSizeBytes'
    byteCount = 'SizeBytes'; diskByteCount = 'NewVHDSizeBytes'; iops = 'MaximumIOPS'; iopsLimit = 'MaximumIOPS'
    'networks.name' = 'AdapterName'; 'interfaces.name' = 'AdapterName'; mac = 'StaticMacAddress'; rules = 'Rule'; vlan = 'VlanId'
    apart = 'AntiAffinityClassName'; preferredOwners = 'PreferredOwner'; possibleOwners = 'PossibleOwner'; destination = 'Node'
    addresses = 'IPAddress'; gateways = 'Gateway'; nameservers = 'DnsServer'; sshKeys = 'SshKey'; machines = 'VMName'; label = 'Name'
    intervalSeconds = 'ReplicationFrequencySec'; keepHours = 'RecoveryHistory'; maxBlackoutMilliseconds = 'MaximumDowntimeMs'
}

# Advice about definition files, and the advice for a cmdlet.
$script:AdviceForCmdlets = [ordered] @{
    '^tpm: ' = 'A TPM '
    'Add it to the files, or see:' = 'See:'
    'Set firmware to uefi, or set \w+ to no\.' = 'Use -Generation 2 with New-ApusVM or Set-ApusVMFirmware.'
    '(?<=[Oo]mit) the field\b' = ' the parameter'
    '(?<=[Oo]mit) mac\b' = ' -StaticMacAddress'
}

# The name under which New-ApusVM sends its definition. The node begins each problem with it.
$script:DefinitionFile = 'New-ApusVM'

# Matches text in quotes, the fields for -Definition, an apus command, another command, an option, and a field whose name is not a plain word.
$script:MessageParts = [regex] ('(?m)"[^"\n]*"|Valid fields: .*|`apus (?<command>[^`]+)`|(?<=^|[:;&(] ?|[Rr]un |^ +)apus (?<command>[a-z].*?)' +
    '(?=[.,;:](?: |$)|[)`]| (?:[(&|<>#]|or |and |on [a-z]|to )| {2}|$)|`[^`]*`|' +
    '(?<=\b(?i:use|with|or|and|raise|allow|omit|add|but|requires) )(?<option>--witness (?:disk|share):|--[a-z][a-z-]*)|' +
    '(?<![\w-])(?<field>vcpus|[a-z]{2,}[A-Z][a-z]\w*)(?![\w=-])')

# Returns a parameter as the user has written it: by its name, by an alias, or as the column of a row.
function Get-TypedParameter([string] $ParameterName) {
    if ($RowColumns -and $RowColumns[$ParameterName]) { return "Column $($RowColumns[$ParameterName].Name)" }
    if ($script:TypedInForeground[$ParameterName]) { return $script:TypedInForeground[$ParameterName] }
    $statement = $Cmdlet.MyInvocation.Statement
    if (-not $statement) { $statement = $Cmdlet.MyInvocation.Line }
    $typed = foreach ($match in [regex]::Matches("$statement", '(?<=\s-)\w+')) { $match.Value }
    foreach ($alias in $Cmdlet.MyInvocation.MyCommand.Parameters[$ParameterName].Aliases) {
        foreach ($word in $typed) {
            if ($alias -eq $word -or ($alias -like "$word*" -and $ParameterName -notlike "$word*" -and $word.Length -gt 1)) { return "-$alias" }
        }
    }
    "-$ParameterName"
}

# Returns the parameter of the cmdlet that sets a field such as disks[0].size, or nothing. It prefers one that the user has specified.
function Find-FieldParameter([string] $FieldPath) {
    $keys = $FieldPath -replace '\[\d+\]' -split '\.'
    $candidates = $script:ParametersForFields[$keys[-2, -1] -join '.']
    if (-not $candidates) { $candidates = $script:ParametersForFields[$keys[-1]] }
    if (-not $candidates) { $candidates = $keys[-1] }
    $known = @(foreach ($candidate in $candidates) { $Cmdlet.MyInvocation.MyCommand.Parameters[$candidate].Name }) -ne $null
    @($known | Where-Object { $Cmdlet.MyInvocation.BoundParameters.ContainsKey($_) }) + $known | Select-Object -First 1
}

# Returns the cmdlet for the arguments of an apus command, or nothing.
function Find-Cmdlet([string] $CommandText) {
    foreach ($entry in $script:CmdletsForCommands.GetEnumerator()) {
        $match = [regex]::Match($CommandText, "^$($entry.Key.Replace('*', '([^\s-]\S*)'))$")
        if (-not $match.Success) { continue }
        # PowerShell would read the name 007 as a number.
        $names = @($match.Groups | Select-Object -Skip 1 | ForEach-Object {
                if ($_.Value -match '^\d' -and $entry.Value -notlike 'Invoke-*') { "'$($_.Value)'" } else { $_.Value }
            })
        return $entry.Value -f $names
    }
}

# Returns the text with cmdlets and parameters. What has no equivalent stays, and a last sentence explains it.
function ConvertTo-CmdletText([string] $NodeText) {
    $NodeText = ($NodeText -split "`n" | ForEach-Object { Rename-Field $_ }) -join "`n"
    foreach ($advice in $script:AdviceForCmdlets.GetEnumerator()) { $NodeText = $NodeText -creplace $advice.Key, $advice.Value }
    $untranslated = [Collections.Generic.List[string]]::new()
    $NodeText = $script:MessageParts.Replace($NodeText, {
            param($part)
            $equivalent = if ($part.Groups['command'].Success) { Find-Cmdlet $part.Groups['command'].Value }
            elseif ($part.Groups['field'].Success) { Find-FieldParameter $part.Value | ForEach-Object { "-$_" } }
            elseif ($part.Groups['option'].Success) {
                $script:ArgumentsForOptions[$part.Value] | Where-Object { $_ -and $Cmdlet.MyInvocation.MyCommand.Parameters[$_.Split(' ')[0]] } |
                    Select-Object -First 1 | ForEach-Object { "-$_" }
            }
            if ($equivalent) { return $equivalent }
            if ($part.Groups['command'].Success) { $untranslated.Add('this apus command') }
            if ($part.Groups['option'].Success) { $untranslated.Add($part.Value) }
            $part.Value
        })
    if (-not $untranslated.Count) { return $NodeText }
    $missing = ($untranslated | Select-Object -Unique) -join ' and '
    "$NodeText$([Environment]::NewLine)The module has no equivalent of $missing. Use the apus command line on a node."
}

# Replaces the file, the line and the field at the beginning of a problem with the parameter.
function Rename-Field([string] $Problem) {
    $isFromFile = $Problem.StartsWith("${script:DefinitionFile}:")
    if ($isFromFile) { $Problem = $Problem -replace '^[^:]+:(\d+:)? (Create VM \S+: )?' }
    $definitionArgument = if ($isFromFile) { $Cmdlet.MyInvocation.BoundParameters['Definition'] }
    if ($definitionArgument -and $Problem -match '^"([^"]+)"' -and $definitionArgument.ContainsKey($Matches[1])) { return "-Definition: $Problem" }
    if ($Problem -cnotmatch '^(Invalid request: )?(?<path>[a-z]\w*(\[\d+\])?(\.\w+(\[\d+\])?)*)(:| (?=is ))\s?(?<rest>.*)') { return $Problem }
    $fieldPath, $rest = $Matches.path, $Matches.rest
    if (-not $Matches[1] -and -not $Problem.StartsWith("${fieldPath}:")) { return $Problem }
    $parameterName = Find-FieldParameter $fieldPath
    $label = if ($definitionArgument -and $definitionArgument.ContainsKey(($fieldPath -split '[.\[]')[0])) { "-Definition $fieldPath" }
    elseif ($parameterName) { Get-TypedParameter $parameterName }
    if ($label) { "${label}: $rest" } else { $Problem }
}

# Begins a message about a missing object with the parameter that names it.
function Add-MissingReference([string] $Problem) {
    if ($Problem -cnotmatch '^There is no [a-z ]+? (?<name>\S+?)(\.| in the cluster)|^[\w ]+ (?<name>\S+) does not exist') { return $Problem }
    $missingName = $Matches.name
    foreach ($parameterName in 'Network', 'Node', 'PreferredOwner', 'PossibleOwner', 'PciDevice', 'UsbDevice', 'Site', 'Plan') {
        if ($missingName -in $Cmdlet.MyInvocation.BoundParameters[$parameterName]) { return "$(Get-TypedParameter $parameterName): $Problem" }
    }
    $Problem
}

# Recommends -Bridge if the missing network in -Network is a bridge of the nodes.
function Add-BridgeAdvice([string] $Problem) {
    $networkName = ConvertTo-Name (Get-Argument Network)
    $escaped = [regex]::Escape("$networkName")
    if (-not $networkName -or $Problem -notmatch "no network $escaped\.|network $escaped does not exist") { return $Problem }
    try { $nodeStatus = Invoke-Route 'GET /v1/nodes' } catch [Apus.ApiException] { Write-Verbose "Cannot list the bridges. $_"; return $Problem }
    if ($networkName -notin $nodeStatus.facts.bridges) { return $Problem }
    "$($Problem -replace ' See: Get-ApusNetwork') The nodes have a bridge with this name. Use -Bridge $networkName."
}

# Returns a failure with the message for this cmdlet. That of a cmdlet that was called for a row has it already.
function ConvertTo-CmdletFailure([Apus.ApiException] $Failure) {
    if ($Failure.Data['IsForCmdlet']) { return $Failure }
    $converted = New-Failure $Failure.Code (Add-BridgeAdvice (Add-MissingReference (ConvertTo-CmdletText $Failure.Message)))
    $converted.Data['IsForCmdlet'] = $true
    $converted
}

function Write-NodeWarning([string[]] $Warnings) {
    foreach ($warningText in $Warnings) { if ($warningText) { Write-CmdletWarning (ConvertTo-CmdletText $warningText) } }
}
