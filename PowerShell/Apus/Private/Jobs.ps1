# Runs a cmdlet in the background for -AsJob.

# In a job, the parameters as the user has typed them.
$script:TypedInForeground = @{}

# Calls the cmdlet again in a thread job, for one object that the user has confirmed. The job fails if the cmdlet writes an error.
function Start-CmdletJob([string] $JobName, [hashtable] $Replacements) {
    if (-not (Get-Command Start-ThreadJob -ErrorAction Ignore)) {
        throw (New-Failure 'failed' '-AsJob needs the cmdlet Start-ThreadJob. Use PowerShell 7, or run: Install-Module ThreadJob')
    }
    $jobArguments = Get-OwnArgument
    foreach ($replacement in $Replacements.GetEnumerator()) {
        if ($null -eq $replacement.Value) { $jobArguments.Remove($replacement.Key) } else { $jobArguments[$replacement.Key] = $replacement.Value }
    }
    $typedNames = @{}
    foreach ($parameterName in $jobArguments.Keys) { $typedNames[$parameterName] = Get-TypedParameter $parameterName }
    $jobArguments.Remove('AsJob')
    $jobArguments.Cluster = $connection
    $jobArguments.Confirm = $false
    Start-ThreadJob -Name $JobName -ArgumentList (Join-Path $PSScriptRoot '../Apus.psd1'), (Get-CmdletName), $jobArguments, $typedNames -ScriptBlock {
        param([string] $Manifest, [string] $Command, [hashtable] $Arguments, [hashtable] $TypedNames)
        $ErrorActionPreference = 'Stop'
        & (Import-Module $Manifest -PassThru) { $script:TypedInForeground = $args[0] } $TypedNames
        # Without the catch block, the reason of the failed job would be about $ErrorActionPreference.
        try { & $Command @Arguments } catch { throw $_.Exception }
    }
}
