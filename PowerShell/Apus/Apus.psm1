# The cmdlets are in Public/, and the code that they share is in Private/. PowerShell/README.md describes the conventions.

if (-not ('Apus.Connection' -as [type])) {
    $compilation = @{ LiteralPath = [IO.Directory]::GetFiles($PSScriptRoot, '*.cs') }
    if ($PSVersionTable.PSEdition -eq 'Desktop') {
        Add-Type -AssemblyName System.Net.Http
        $compilation.ReferencedAssemblies = 'System.Net.Http'
    } else {
        # With this library, ConvertTo-Json writes the state of a VM as text. Naming one assembly omits the default ones.
        $compilation.ReferencedAssemblies = [IO.Directory]::GetFiles("$PSHOME/ref", '*.dll') + [Newtonsoft.Json.JsonConverter].Assembly.Location
        $compilation.CompilerOptions = '-define:JSON_NET', '-nowarn:1701'
    }
    Add-Type @compilation
}

$script:DefaultConnection = $null
# For each type of output object, a script block that returns its properties for a reply of the API.
$script:OutputTypes = @{}

foreach ($directory in 'Private', 'Public') {
    foreach ($file in [IO.Directory]::GetFiles((Join-Path $PSScriptRoot $directory), '*.ps1')) { . $file }
}
Register-NameCompletion
