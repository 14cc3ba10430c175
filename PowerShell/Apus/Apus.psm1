# The cmdlets are in Public/, and the code that they share is in Private/. PowerShell/README.md describes the conventions.

if (-not ('Apus.Connection' -as [type])) {
    $compilation = @{ LiteralPath = [IO.Directory]::GetFiles($PSScriptRoot, '*.cs') }
    if ($PSVersionTable.PSEdition -eq 'Desktop') {
        Add-Type -AssemblyName System.Net.Http
        $compilation.ReferencedAssemblies = 'System.Net.Http'
    }
    Add-Type @compilation
}

$script:DefaultConnection = $null

foreach ($directory in 'Private', 'Public') {
    foreach ($file in [IO.Directory]::GetFiles((Join-Path $PSScriptRoot $directory), '*.ps1')) { . $file }
}
Register-NameCompletion
