<#
.SYNOPSIS
Gets the events of the cluster, oldest first, with their user, their cause and the settings that changed.
.EXAMPLE
Get-ApusEvent -Severity Warning, Error -Newest 20
.EXAMPLE
Get-ApusVM web | Get-ApusEvent -After (Get-Date).AddDays(-1)
.EXAMPLE
Get-ApusEvent -Message 3389 | Format-List Time, User, Message, Changes
#>
function Get-ApusEvent {
    [CmdletBinding(PositionalBinding = $false)]
    [OutputType('Apus.Event')]
    param(
        # Gets only the events about these objects: exact names or objects of VMs, nodes, volumes, rule sets and so on.
        [Parameter(Position = 0, ValueFromPipeline)] [object[]] $Object,
        # Gets only the events since this time, or after this event ID.
        [Alias('StartTime')] [object] $After,
        # Gets only the events until this time.
        [Alias('EndTime')] [datetime] $Before,
        # Gets only the events that this user caused.
        [Alias('UserName')] [ValidateNotNullOrEmpty()] [string] $User,
        # Gets only the events that have these words in their message, cause or changes.
        [ValidateNotNullOrEmpty()] [string] $Message,
        # Gets only the events about the VMs that match this name or wildcard.
        [SupportsWildcards()] [string] $VMName,
        # Gets only the events with these severities.
        [ValidateSet('Information', 'Warning', 'Error')] [string[]] $Severity,
        # Gets only this many of the newest events.
        [ValidateRange(1, 1000000)] [int] $Newest = 1000000,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        if ($null -eq $Object) { return Invoke-Cmdlet $PSCmdlet { Find-Event } }
        foreach ($selector in $Object) { Invoke-Cmdlet $PSCmdlet -Using $selector.Cluster { Find-Event $selector } }
    }
}
