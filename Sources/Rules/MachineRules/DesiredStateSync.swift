/// How the owner of a VM reconciles its cached desired state with the log.
///
/// The log decides. The node overrules it only with something that the log cannot know yet: a guest has shut down, an administrator has
/// stopped the VM without quorum, or the guest is running.
public enum DesiredStateSync: Hashable, Sendable {
    /// The cache and the log agree.
    case agreed
    /// The node proposes its value to the log.
    case report
    /// The node takes the value from the log.
    case followLog

    /// - Parameters:
    ///   - cached: Whether the VM should run, according to the node.
    ///   - logged: Whether it should run, according to the log.
    ///   - isConfirmed: Whether the log has had the node's value since the node last changed it.
    ///   - hasQEMU: Whether the VM has a process on this node. A delayed log entry must not power it off.
    public init(cached: Bool, logged: Bool, isConfirmed: Bool, hasQEMU: Bool) {
        self = cached == logged ? .agreed : isConfirmed && !hasQEMU ? .followLog : .report
    }
}
