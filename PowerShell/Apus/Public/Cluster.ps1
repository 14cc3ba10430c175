<#
.SYNOPSIS
Gets the status of the cluster.
.EXAMPLE
Get-ApusCluster | Format-List
#>
function Get-ApusCluster {
    [CmdletBinding(PositionalBinding = $false)]
    [OutputType('Apus.Cluster')]
    param(
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet { Invoke-Route 'GET /v1/cluster' | ConvertTo-Output Cluster }
    }
}

<#
.SYNOPSIS
Tests whether nodes, networks and shared disks are suitable for a cluster.
.DESCRIPTION
The cmdlet returns the result, writes a warning for each test with a warning, and writes an error if the validation fails.
.EXAMPLE
(Test-ApusCluster).Tests
.EXAMPLE
Test-ApusCluster -JoinToken $token -AllEmptyDisks
#>
function Test-ApusCluster {
    [CmdletBinding(SupportsShouldProcess, PositionalBinding = $false)]
    [OutputType('Apus.Validation')]
    param(
        # The nodes to test. The default is all members, or the connected node, and the nodes of the join tokens.
        [object[]] $Node,
        # A token from New-ApusJoinToken for each other standalone node.
        [ValidateNotNullOrEmpty()] [securestring[]] $JoinToken,
        # The tests or categories to run. The default is all.
        [object[]] $Include,
        # The tests or categories to skip.
        [object[]] $Ignore,
        # The disks that the tests can write to. The tests restore their content.
        [object[]] $Disk,
        # Allows the tests to write to all empty shared disks.
        [switch] $AllEmptyDisks,
        # Runs the operation in the background, and returns a job.
        [switch] $AsJob,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target 'nodes' -Action 'Validate' {
            $validationStatus = Invoke-Route 'POST /v1/validations' -Body @{
                nodes = ConvertTo-NameList $Node; tokens = [Apus.Values]::ToList($JoinToken); allEmptyDisks = $AllEmptyDisks; shares = @()
                tests = ConvertTo-NameList $Include; skip = ConvertTo-NameList $Ignore
                disks = @(foreach ($oneDisk in $Disk) { (Find-OneObject Disk $oneDisk).Name })
            }
            $null = Wait-Task $validationStatus.id
            $validationStatus = Invoke-Route 'GET /v1/validations/{id}/events' $validationStatus.id | Select-Object -Last 1
            $validation = $validationStatus | ConvertTo-Output Validation
            $findings = foreach ($test in $validation.Tests) {
                if ($test.Result -eq 'Warning') { Write-NodeWarning "$($test.Title): $($test.Remark)" }
                if ($test.Result -eq 'Failure') { "$($test.Title): $($test.Remark)" }
            }
            $validation
            if ($validation.Result -in 'Pass', 'Warning', 'NotApplicable') { return }
            $lines = @($validationStatus.sentence; $validationStatus.problem; $findings) -ne $null
            if ($validation.ReportPath) { $lines += "The report is on the node: $($validation.ReportPath)" }
            throw (New-Failure 'failed' ($lines -join [Environment]::NewLine))
        }
    }
}

<#
.SYNOPSIS
Creates a cluster of the connected node and the nodes of the join tokens.
.DESCRIPTION
The cmdlet does not validate the nodes, so run Test-ApusCluster first. The cluster gets the users of the connected node.
.EXAMPLE
New-ApusCluster prod -JoinToken $token -Validation (Test-ApusCluster -JoinToken $token -AllEmptyDisks)
#>
function New-ApusCluster {
    [CmdletBinding(SupportsShouldProcess)]
    [OutputType('Apus.Cluster')]
    param(
        # The name of the cluster, which cannot be changed later.
        [Parameter(Mandatory, Position = 0)] [string] $Name,
        # A token from New-ApusJoinToken for each other node.
        [ValidateNotNullOrEmpty()] [securestring[]] $JoinToken,
        # The witness disk. Without a witness option, an even number of nodes gets the first empty disk.
        [ValidateNotNullOrEmpty()] [object] $DiskWitness,
        # The witness directory on a file share that all nodes mount.
        [ValidateNotNullOrEmpty()] [string] $FileShareWitness,
        # Creates the cluster without a witness.
        [switch] $NoWitness,
        # The result of Test-ApusCluster, for the event log.
        [PSTypeName('Apus.Validation')] $Validation,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target $Name -Action 'Create cluster' {
            $witness = Get-WitnessChoice $DiskWitness $FileShareWitness $NoWitness
            if (-not $witness) { $witness = 'auto' }
            # The node gets a new certificate. This request opens a channel that was verified with the present one, and that stays open.
            $null = Invoke-Route 'GET /v1/ping'
            $clusterChange = Invoke-Route 'POST /v1/cluster' -Body @{
                name = ConvertTo-Name $Name; nodes = @(); tokens = [Apus.Values]::ToList($JoinToken); witness = $witness; force = $false
                validation = @{ run = $Validation.Id }
            }
            Wait-Change $clusterChange
            Update-Connection
            Invoke-Route 'GET /v1/cluster' | ConvertTo-Output Cluster
        }
    }
}

<#
.SYNOPSIS
Gets the quorum model, the votes and the witness.
.EXAMPLE
Get-ApusQuorum
#>
function Get-ApusQuorum {
    [CmdletBinding(PositionalBinding = $false)]
    [OutputType('Apus.Quorum')]
    param(
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet { Invoke-Route 'GET /v1/cluster' | ConvertTo-Output Quorum }
    }
}

<#
.SYNOPSIS
Sets, replaces or removes the witness.
.EXAMPLE
Set-ApusQuorum -DiskWitness (Get-ApusDisk | Where-Object Lun -eq 1)
#>
function Set-ApusQuorum {
    [CmdletBinding(SupportsShouldProcess, PositionalBinding = $false)]
    [OutputType('Apus.Quorum')]
    param(
        # An empty shared disk.
        [Parameter(Mandatory, ParameterSetName = 'Disk')] [Alias('NodeAndDiskMajority')] [object] $DiskWitness,
        # A directory on a file share that all nodes mount.
        [Parameter(Mandatory, ParameterSetName = 'Share')] [Alias('NodeAndFileShareMajority')] [string] $FileShareWitness,
        # Removes the witness.
        [Parameter(Mandatory, ParameterSetName = 'None')] [Alias('NodeMajority')] [switch] $NoWitness,
        # The connection to use instead of the default one.
        [ValidateNotNull()] [Apus.Connection] $Cluster
    )
    process {
        Invoke-Cmdlet $PSCmdlet -Target 'witness' -Action 'Change quorum' {
            $witness = Get-WitnessChoice $DiskWitness $FileShareWitness $NoWitness
            $clusterChange = Invoke-Route 'POST /v1/cluster/witness' -Body @{ witness = $witness; force = $false }
            Wait-Change $clusterChange
            Invoke-Route 'GET /v1/cluster' | ConvertTo-Output Quorum
        }
    }
}
