# The two ways in which New-ApusVM creates a VM. The functions read its parameters.

# Returns the definition file for the arguments. The node supplies its defaults. Because the UUID is new, it cannot change an existing VM.
function New-VMDocument {
    $memoryMiB = Get-MiBArgument MemoryStartupBytes
    $diskMiB = Get-MiBArgument NewVHDSizeBytes
    $vmDocument = @{
        name = $Name; uuid = [guid]::NewGuid(); vnc = $true; vcpus = Get-Argument ProcessorCount; tags = $Tag; volume = Get-VolumeArgument
        memory = if ($memoryMiB) { "$memoryMiB MiB" } else { '1 GiB' }
        firmware = ($null, 'bios', 'uefi')[$Generation]; description = if ($Notes) { $Notes }; needsBackup = Get-Argument NeedsBackup
    }
    if ($EnableSecureBoot) { $vmDocument.secureBoot = $EnableSecureBoot -eq 'On' }
    elseif ($Generation -eq 2 -and -not $Definition.ContainsKey('firmware')) { $vmDocument.secureBoot = $true }
    if ($EnableTPM) { $vmDocument.tpm = $true }
    if ($Encrypted) { $vmDocument.encrypted = $true }

    if ($Image -is [string] -and $Image.StartsWith('/')) {
        if ($Image -like '*.iso') { throw (New-IsoFailure Image) }
        $vmDocument.image = $Image
    } elseif ($Image) {
        $chosenImage = Find-Argument Image
        $vmDocument[('image', 'cdrom')[$chosenImage.IsIso]] = $chosenImage.Identifier
        if ($chosenImage.IsIso -and -not $diskMiB -and -not $Definition.ContainsKey('disks')) {
            Write-CmdletWarning "$($chosenImage.Name) is an ISO image, so $Name gets a DVD drive and no disk. For a disk, add -NewVHDSizeBytes."
        }
    }
    if ($vmDocument.image -or $diskMiB) {
        $vmDocument.disks = @(@{ name = 'system'; thin = -not $Fixed; size = if ($diskMiB) { "$diskMiB MiB" } else { $null } })
    }
    if ($Network -or $Bridge) { $vmDocument.networks = @(@{ name = 'lan'; network = ConvertTo-Name $Network; bridge = Get-Argument Bridge }) }
    foreach ($field in $Definition.GetEnumerator()) {
        if ($field.Key -in 'name', 'uuid', 'kind') { throw (New-Failure 'invalid' "-Definition cannot contain $($field.Key).") }
        $vmDocument[$field.Key] = $field.Value
    }
    $vmDocument
}

function New-DuplicateFailure {
    New-Failure 'refused' ("$(Get-TypedParameter Name): A VM named $Name already exists. Choose another name. " +
        'Names must differ in more than case, spaces, underscores, periods and hyphens.')
}

# Creates the VM, or only checks the arguments. Returns the identifier of the VM.
function Send-VMDocument([switch] $IsPlan) {
    $applyRequest = @{ files = @(@{ name = $script:DefinitionFile; text = ConvertTo-ApiJson (New-VMDocument) }); isPlan = $IsPlan }
    try { $applyReport = Invoke-Route 'POST /v1/apply' -Body $applyRequest } catch [Apus.ApiException] {
        # The node rejects a new UUID only if another VM has the name.
        if ($_.Exception.Message -match "(?m)^${script:DefinitionFile}:\S* uuid: ") { throw (New-DuplicateFailure) }
        throw $_.Exception
    }
    foreach ($applyStep in $applyReport.steps) {
        if ($applyStep.outcome -eq 'failed') { throw (New-Failure 'failed' $applyStep.error) }
    }
    Write-NodeWarning $applyReport.notices
    if (-not $applyReport.steps) { throw (New-DuplicateFailure) }
    @($applyReport.steps)[0].name
}

function New-DeployRequest {
    $diskMiB = Get-MiBArgument NewVHDSizeBytes
    $deployRequest = @{
        vms = @(@{ name = $Name; addresses = $IPAddress }); gateways = $Gateway; nameservers = $DnsServer; sshKeys = $SshKey
        memoryMiB = Get-MiBArgument MemoryStartupBytes; vcpus = Get-Argument ProcessorCount; diskByteCount = if ($diskMiB) { $diskMiB * 1MB }
        network = if ($Network) { "network:$(ConvertTo-Name $Network)" } else { Get-Argument Bridge }
        volume = Get-VolumeArgument; tags = $Tag
    }
    $deployRequest
}

function Send-DeployRequest {
    $templateName = (Find-Argument Template).Identifier
    $deployRequest = New-DeployRequest
    $vmStatus = Invoke-Route 'POST /v1/machines/{name}/deploy' $templateName -Body $deployRequest
    $vmStatus
}

# The API has no preview of a deployment, so this checks only the template, the volume, the sizes and the name.
function Test-Deployment {
    $null = Find-Argument Template
    $null = New-DeployRequest
    if (Select-Named (& $script:Kinds.VM.List) $Name -IsLiteral) { throw (New-DuplicateFailure) }
}

# Warns about the memory of a VM that does not exist yet. The node checks only the memory of an incomplete definition.
function Show-MemoryOutlook {
    $memoryMiB = Get-MiBArgument MemoryStartupBytes
    if (-not $memoryMiB) { return }
    $vmDefinition = @{
        name = $Name; id = [guid]::NewGuid(); memoryMiB = $memoryMiB; vcpus = 0; cpuModel = ''; machineType = ''; firmware = @{ bios = @{} }
        disks = @(); interfaces = @(); vnc = $false; onCrash = 'restart'
    }
    Show-StartOutlook $vmDefinition
}
