@{
    RootModule = 'Apus.psm1'
    # Packaging/powershell-module replaces this with the version of the release.
    ModuleVersion = '0.0.0'
    GUID = '5b0c1f0e-6f3a-4d52-9a57-0d1c6e7a4b83'
    Author = 'The Apus authors'
    Description = 'Manages Apus failover clusters and their VMs through the REST API.'
    PowerShellVersion = '5.1'
    CompatiblePSEditions = 'Desktop', 'Core'
    TypesToProcess = 'Apus.Types.ps1xml'
    FormatsToProcess = 'Apus.Format.ps1xml'
    FunctionsToExport = @(
        'Export-ApusBackupKey',
        'Invoke-ApusApi', 'Get-ApusBackup', 'Get-ApusBackupPlan', 'New-ApusBackupPlan', 'Remove-ApusBackupPlan', 'Connect-ApusCluster',
        'Disconnect-ApusCluster', 'Get-ApusCluster', 'New-ApusCluster', 'Test-ApusCluster', 'Get-ApusDisk', 'Get-ApusEvent',
        'Add-ApusImage', 'Get-ApusImage', 'Remove-ApusImage', 'New-ApusJoinToken', 'Get-ApusNetwork', 'New-ApusNetwork',
        'Remove-ApusNetwork', 'Add-ApusNode', 'Get-ApusNode', 'Remove-ApusNode', 'Resume-ApusNode', 'Suspend-ApusNode',
        'Get-ApusQuorum', 'Set-ApusQuorum', 'Get-ApusSite', 'Get-ApusTask', 'Stop-ApusTask', 'Wait-ApusTask', 'Get-ApusTemplate',
        'Backup-ApusVM', 'Checkpoint-ApusVM', 'Get-ApusVM', 'Move-ApusVM', 'New-ApusVM', 'Remove-ApusVM', 'Restart-ApusVM',
        'Restore-ApusVM', 'Resume-ApusVM', 'Save-ApusVM', 'Set-ApusVM', 'Start-ApusVM', 'Stop-ApusVM', 'Suspend-ApusVM',
        'Update-ApusVMProcess',
        'Get-ApusVMCheckpoint', 'Remove-ApusVMCheckpoint', 'Restore-ApusVMCheckpoint', 'Complete-ApusVMFailover',
        'Start-ApusVMFailover', 'Stop-ApusVMFailover', 'Add-ApusVMHardDiskDrive', 'Set-ApusVMHardDiskDrive',
        'Connect-ApusVMNetworkAdapter', 'Enable-ApusVMReplication', 'Get-ApusVMReplication', 'Remove-ApusVMReplication',
        'Sync-ApusVMReplication', 'Move-ApusVMStorage', 'Get-ApusVolume', 'New-ApusVolume', 'Remove-ApusVolume',
        'Get-ApusRuleSet', 'Remove-ApusRuleSet', 'Set-ApusRuleSet', 'Get-ApusVMFirewall', 'Test-ApusVMFirewall',
        'Get-ApusVMHardDiskDrive', 'Remove-ApusVMHardDiskDrive', 'Add-ApusVMDvdDrive', 'Get-ApusVMDvdDrive', 'Remove-ApusVMDvdDrive',
        'Set-ApusVMDvdDrive', 'Add-ApusVMNetworkAdapter', 'Get-ApusVMNetworkAdapter', 'Remove-ApusVMNetworkAdapter',
        'Get-ApusVMFirmware', 'Set-ApusVMFirmware', 'Disable-ApusVMTPM', 'Enable-ApusVMTPM', 'Remove-ApusVMSavedState'
    )
    CmdletsToExport = @()
    VariablesToExport = @()
    AliasesToExport = @()
}
