# Converts the arguments of cmdlets to the values of requests.

# Returns the value of a parameter, or $null if the user has omitted it. Requests omit null fields.
function Get-Argument([string] $ParameterName) {
    if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey($ParameterName)) { , $Cmdlet.MyInvocation.BoundParameters[$ParameterName] }
    else { $null }
}

# Rejects the arguments that would select or change something else than the user has written.
function Assert-Argument {
    foreach ($argument in $Cmdlet.MyInvocation.BoundParameters.GetEnumerator()) {
        $parameter = $Cmdlet.MyInvocation.MyCommand.Parameters[$argument.Key]
        # An undefined variable must not clear a list, or stand for a default.
        if ($null -eq $argument.Value) {
            if ($parameter.Attributes | Where-Object { $_ -is [AllowNull] }) { continue }
            $advice = if ($parameter.ParameterType.IsArray) { ' For an empty list, use @().' } else { '' }
            throw (New-Failure 'invalid' "$(Get-TypedParameter $argument.Key) has no value. Specify one, or omit the parameter.$advice")
        }
        if ($parameter.ParameterType -notin [object], [object[]] -or $argument.Key -in 'Body', 'After') { continue }
        foreach ($element in $argument.Value) {
            # PowerShell reads 007 as 7, 1e3 as 1000 and 2d as 2.
            if ($element -is [ValueType]) {
                throw (New-Failure 'invalid' ("$(Get-TypedParameter $argument.Key) needs a name, but received the number $element. " +
                        "Put the name in quotes, such as '007'."))
            }
            $isEmpty = $null -eq $element -or ($element -is [string] -and -not $element)
            if ($isEmpty -and -not ($parameter.Attributes | Where-Object { $_ -is [AllowEmptyString] })) {
                throw (New-Failure 'invalid' "$(Get-TypedParameter $argument.Key) contains an empty name. Specify one, or omit the parameter.")
            }
        }
    }
}

# Returns the API's spelling of a name or an object, or $null if it is empty. Names are lowercase.
# It is not for the names of VMs, checkpoints and images, which keep their spelling.
function ConvertTo-Name($NameOrObject) {
    if ($NameOrObject.Cluster -is [Apus.Connection]) { $NameOrObject.Name }
    elseif ("$NameOrObject") { "$NameOrObject".ToLowerInvariant() }
    else { $null }
}

# Returns the size in a parameter in MiB, or $null if the user has omitted it.
function Get-MiBArgument([string] $ParameterName) {
    $bytes = Get-Argument $ParameterName
    if ($null -eq $bytes) { return $null }
    if ($bytes -le 0 -or $bytes % 1MB) {
        throw (New-Failure 'invalid' "$(Get-TypedParameter $ParameterName): $bytes bytes is not a multiple of 1MB. Write sizes such as 512MB or 4GB.")
    }
    [long] ($bytes / 1MB)
}

# Returns the label of the volume in -Volume, or $null if the user has omitted it.
function Get-VolumeArgument {
    if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey('Volume')) { (Find-Argument Volume).Name } else { $null }
}

function ConvertTo-NameList([object[]] $NamesOrObjects) { , @(foreach ($entry in $NamesOrObjects) { ConvertTo-Name $entry }) }

# Returns the names in a parameter, or $null if the user has omitted it.
function Get-NameListArgument([string] $ParameterName) {
    if ($Cmdlet.MyInvocation.BoundParameters.ContainsKey($ParameterName)) { ConvertTo-NameList (Get-Argument $ParameterName) } else { $null }
}

# Returns the value for Merge-Field that applies -Tag, -AddTag and -RemoveTag to the present tags.
function Get-TagArgument([object[]] $PresentTags) {
    $replaced = Get-NameListArgument Tag
    $added = Get-NameListArgument AddTag
    $removed = Get-NameListArgument RemoveTag
    if ($null -eq $added -and $null -eq $removed) { return , $replaced }
    if ($null -ne $replaced) { $PresentTags = $replaced }
    , @(@($PresentTags) + $added | Where-Object { $_ -and $_ -notin $removed } | Select-Object -Unique)
}

function ConvertTo-NodeUrl([string] $Address) {
    $url = $null
    $text = if ($Address -match '://') { $Address.Trim() } else { "https://$($Address.Trim())" }
    if (-not [uri]::TryCreate($text, 'Absolute', [ref] $url) -or $url.Scheme -ne 'https' -or $url.PathAndQuery -ne '/' -or $url.UserInfo) {
        throw (New-Failure 'invalid' 'The server is not valid. Use NAME, NAME:PORT or https://NAME:PORT, with an IPv6 address in brackets.')
    }
    if ($text -match ':\d+/?$') { "https://$($url.Host):$($url.Port)" } else { "https://$($url.Host):7061" }
}

function Assert-OneConnection {
    if ($null -ne (Get-Argument Network) -and (Get-Argument Bridge)) {
        throw (New-Failure 'invalid' "Specify $(Get-TypedParameter Network) or $(Get-TypedParameter Bridge), not both.")
    }
}

# Returns the arguments of the cmdlet without the common parameters, for calling it again.
function Get-OwnArgument {
    $own = @{}
    foreach ($argument in $Cmdlet.MyInvocation.BoundParameters.GetEnumerator()) {
        if ($argument.Key -notin [Management.Automation.PSCmdlet]::CommonParameters) { $own[$argument.Key] = $argument.Value }
    }
    $own
}

# Returns the name of the parameter that receives the objects of the pipeline.
function Get-PipelineParameter {
    foreach ($parameter in $Cmdlet.MyInvocation.MyCommand.Parameters.Values) {
        if ($parameter.Attributes.ValueFromPipeline -contains $true) { return $parameter.Name }
    }
}

# Returns the name of the cmdlet, without a prefix that Import-Module may have added.
function Get-CmdletName { $Cmdlet.MyInvocation.MyCommand.ScriptBlock.Ast.Name }

function New-Trust([string] $AuthorityPath, [string[]] $Fingerprints) {
    $trust = [Apus.Trust]::new()
    foreach ($text in $Fingerprints) {
        $digits = ($text -replace '[\s:-]').ToUpperInvariant()
        if ($digits -notmatch '^[0-9A-F]{64}$') {
            throw (New-Failure 'invalid' "`"$text`" is not a SHA-256 fingerprint. Run `"apus node console`" on the node to print it.")
        }
        $trust.Fingerprints += $digits
    }
    if ($AuthorityPath) {
        try { $trust.Authorities = @(ConvertFrom-Pem (Get-Content -LiteralPath $AuthorityPath -Raw -ErrorAction Stop)) } catch {
            throw (New-Failure 'invalid' "Cannot read the CA certificate ${AuthorityPath}: $($_.Exception.Message)")
        }
        if (-not $trust.Authorities) { throw (New-Failure 'invalid' "$AuthorityPath contains no PEM certificate. Use the file ca-cert.pem.") }
    }
    $trust
}

# Returns the API's notation of a witness, or nothing if no option is set.
function Get-WitnessChoice($WitnessDisk, [string] $WitnessShare, [bool] $HasNone) {
    $choices = @(
        if ($WitnessDisk) { "disk:$((Find-OneObject Disk $WitnessDisk).Name)" }
        if ($WitnessShare) { "share:$WitnessShare" }
        if ($HasNone) { 'none' }
    )
    if ($choices.Count -gt 1) { throw (New-Failure 'invalid' 'Specify only one of -DiskWitness, -FileShareWitness and -NoWitness.') }
    $choices
}
