extension ClusterState {
    /// The plans that select a VM, sorted by name.
    public func backupPlanNames(including vm: VMDefinition) -> [BackupPlanName] {
        (backups?.plans ?? [:]).filter { $0.value.plan.includes(vm) }.keys.sorted()
    }
}
