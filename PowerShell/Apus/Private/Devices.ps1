# Finds and builds the devices in the definition of the VM in $item.

# Returns the disk or the adapter that the user has named. Without a name, it returns the only one, unless -NeedsName is set.
function Find-Device([object[]] $Devices, [string] $Noun, [string] $ParameterName, [string] $DeviceName, [switch] $NeedsName) {
    if (-not $DeviceName -and -not $NeedsName -and $Devices.Count -eq 1) { return $Devices[0] }
    foreach ($device in $Devices) { if ($device.name -eq $DeviceName) { return $device } }
    $available = if ($Devices) { "Its ${Noun}s are: $($Devices.name -join ', ')" } else { "It has no ${Noun}s." }
    if ($DeviceName) { throw (New-Failure 'not-found' "$($item.Name) has no $Noun $DeviceName. $available") }
    throw (New-Failure 'invalid' "Specify the $Noun of $($item.Name) with -$ParameterName. $available")
}

function Assert-NewDevice([object[]] $Devices, [string] $Noun, [string] $ParameterName, [string] $DeviceName) {
    if ($DeviceName -notin $Devices.name) { return }
    throw (New-Failure 'refused' "$(Get-TypedParameter $ParameterName): $($item.Name) already has the $Noun $DeviceName. Choose another name.")
}

# Returns the list with one element replaced, or without it if $Replacement is null.
function Update-Element([object[]] $Elements, $Replaced, $Replacement) {
    , @(foreach ($element in $Elements) {
            if (-not [object]::ReferenceEquals($element, $Replaced)) { $element } elseif ($null -ne $Replacement) { $Replacement }
        })
}

# Returns the value for Merge-Field that removes a device from the boot order.
function Get-BootOrderWithout($vmDefinition, [string] $Entry) {
    $remaining = @(foreach ($bootEntry in $vmDefinition.boot) { if ($bootEntry -ne $Entry) { $bootEntry } })
    if ($remaining) { , $remaining } else { '' }
}

# Returns the value for Merge-Field that applies -BootOrder and -FirstBootDevice to the present order.
function Get-BootOrderArgument([object[]] $PresentOrder) {
    if ($null -eq $BootOrder -and $null -eq $FirstBootDevice) { return $null }
    if ($null -ne $BootOrder) { $PresentOrder = $BootOrder }
    $entries = @(foreach ($device in [Apus.Values]::ToList(@($FirstBootDevice) + $PresentOrder)) {
            switch ("$(Get-OutputType $device)") {
                DvdDrive { 'cdrom' }
                NetworkAdapter { "network.$($device.Name)" }
                default { ConvertTo-Name $device }
            }
        })
    if ($entries) { , @($entries | Select-Object -Unique) } else { '' }
}

# Returns the adapter with the connection in -Network or -Bridge.
function Connect-Adapter($vmInterface) {
    Assert-OneConnection
    if (-not $Network -and -not $Bridge) { throw (New-Failure 'invalid' 'Specify the connection with -Network or -Bridge.') }
    $connected = Merge-Field $vmInterface @{ network = if ($Network) { ConvertTo-Name $Network } else { '' } }
    # The API requires this field, even if it is empty.
    $connected['bridge'] = "$Bridge"
    $connected
}

# Returns a drive with the image in -Path, or an empty one.
function New-DvdDrive {
    if ($Path -is [string] -and $Path -match '^/|^\\\\|^[a-z]:\\|://') { throw (New-IsoFailure Path) }
    $cdromDrive = @{ image = if ($Path) { (Find-Argument Path Image).Identifier } else { $null } }
    $cdromDrive
}

function New-IsoFailure([string] $ParameterName) {
    New-Failure 'invalid' ("$(Get-TypedParameter $ParameterName): A DVD drive needs an image of the library, and not a file. " +
        'Add the file with Add-ApusImage, and specify the name of that image.')
}

# Returns the drive that -Number, a drive object or a row selects, or else the only one.
function Find-DvdDrive($vmDefinition, $Source) {
    $drives = [Apus.Values]::ToList($vmDefinition.cdroms)
    if (-not $drives.Count) { throw (New-Failure 'not-found' "$($item.Name) has no DVD drive. Add one with Add-ApusVMDvdDrive.") }
    $driveNumber = Get-Argument Number
    if ($null -eq $driveNumber -and (Get-OutputType $Source) -eq 'DvdDrive') {
        # The removal of an earlier drive in the pipeline changes the numbers.
        foreach ($cdromDrive in @($drives[$Source.Number]) + $drives) {
            if ($null -ne $cdromDrive -and "$($cdromDrive.image)" -eq "$($Source.Path)") { return $cdromDrive }
        }
        throw (New-Failure 'not-found' "The DVD drives of $($item.Name) have changed. Run Get-ApusVMDvdDrive again.")
    }
    if ($null -eq $driveNumber -and "$($Source.Number)" -match '^\d{1,2}$') { $driveNumber = [int] $Source.Number }
    if ($null -eq $driveNumber -and $drives.Count -eq 1) { $driveNumber = 0 }
    if ($null -ne $driveNumber -and $driveNumber -lt $drives.Count) { return $drives[$driveNumber] }
    throw (New-Failure 'invalid' "Specify the DVD drive of $($item.Name) with -Number. Its drives are: $(0..($drives.Count - 1) -join ', ')")
}
