import ClusterModel

/// Decides whether a replicated VM may start, given what is known about the other site (decision 0057).
public struct SiteStartGate: Hashable, Sendable {
    /// The outcome of the check.
    public enum Decision: Hashable, Sendable {
        case start
        /// The other site or an administrator must confirm that this site still owns the VM.
        case wait
        /// The other site owns the VM.
        case deny
    }

    public var local: ReplicationState
    /// nil if the pairing was revoked.
    public var policy: UnreachableSitePolicy?
    /// The other site's latest claim, however old it is.
    public var claim: SiteClaim?
    /// Whether the other site has just responded.
    public var isReachable = false
    /// Whether the other site has responded since the last complete outage of this cluster.
    public var hadContact = false
    /// Whether an administrator has confirmed the ownership since the other site last responded.
    public var isConfirmed = false

    /// Creates the facts for a cluster that has just started and cannot reach the other site.
    public init(local: ReplicationState, policy: UnreachableSitePolicy?, claim: SiteClaim?) {
        (self.local, self.policy, self.claim) = (local, policy, claim)
    }

    /// Whether the other site has taken the VM over. The local log may not have recorded that yet.
    public var isSuperseded: Bool {
        if let claim, case .supersede = SiteOwnership.step(local: local, remote: claim) { return true }
        return local.role == .superseded
    }

    /// The decision for these facts.
    public var decision: Decision {
        guard local.role.mayRun, !isSuperseded else { return .deny }
        if local.role == .test || isReachable || isConfirmed { return .start }
        switch policy {
        case nil, .start: return .start
        case .auto: return hadContact ? .start : .wait
        case .wait: return .wait
        }
    }
}
