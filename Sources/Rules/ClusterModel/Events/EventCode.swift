/// Identifies the message of an event (decision 0046).
///
/// Codes, their kinds and their fields are replicated state. Never rename one, and put additions behind a new configuration level.
public enum EventCode: String, Hashable, Sendable, CaseIterable {
    case clusterCreated = "cluster-created"
    case clusterDestroyed = "cluster-destroyed"
    case levelRaised = "level-raised"
    case memoryOvercommitSet = "memory-overcommit-set"
    case note
    case nodeAdded = "node-added"
    case nodeEvicted = "node-evicted"
    case nodeUp = "node-up"
    case nodeStopped = "node-stopped"
    case nodeUnreachable = "node-unreachable"
    case nodeAwaited = "node-awaited"
    case nodeLate = "node-late"
    case nodeFailed = "node-failed"
    case nodeIsolated = "node-isolated"
    case nodeFenceRequested = "node-fence-requested"
    case nodeFenced = "node-fenced"
    case nodePartlyFenced = "node-partly-fenced"
    case nodeAwaitsPowerFence = "node-awaits-power-fence"
    case nodeConfirmedOff = "node-confirmed-off"
    case nodeQuarantined = "node-quarantined"
    case nodeQuarantineEnded = "node-quarantine-ended"
    case nodeDraining = "node-draining"
    case nodePaused = "node-paused"
    case nodeDrained = "node-drained"
    case nodeResumed = "node-resumed"
    case fenceDeviceSet = "fence-device-set"
    case fenceDeviceRemoved = "fence-device-removed"
    case fencingOrderSet = "fencing-order-set"
    case quorumModelSet = "quorum-model-set"
    case quorumOptionsSet = "quorum-options-set"
    case resilienceSet = "resilience-set"
    case votesChanged = "votes-changed"
    case quorumForced = "quorum-forced"
    case witnessSet = "witness-set"
    case witnessRemoved = "witness-removed"
    case witnessMaintenanceStarted = "witness-maintenance-started"
    case witnessMaintenanceEnded = "witness-maintenance-ended"
    case witnessUnreachable = "witness-unreachable"
    case witnessReturned = "witness-returned"
    case diskAdded = "disk-added"
    case diskRemoved = "disk-removed"
    case backendAdded = "backend-added"
    case backendChanged = "backend-changed"
    case backendRemoved = "backend-removed"
    case volumeUnreachable = "volume-unreachable"
    case volumeDraining = "volume-draining"
    case volumeResumed = "volume-resumed"
    case volumeEncryptionSet = "volume-encryption-set"
    case encryptionKeyAdded = "encryption-key-added"
    case encryptionKeyRemoved = "encryption-key-removed"
    case imageAdded = "image-added"
    case imageRemoved = "image-removed"
    case networkSet = "network-set"
    case networkRemoved = "network-removed"
    case ruleSetConfigured = "rule-set-configured"
    case ruleSetRemoved = "rule-set-removed"
    case deviceMappingSet = "device-mapping-set"
    case deviceMappingRemoved = "device-mapping-removed"
    case shareSet = "share-set"
    case shareRemoved = "share-removed"
    case siteTokenCreated = "site-token-created"
    case sitePaired = "site-paired"
    case siteChanged = "site-changed"
    case siteRemoved = "site-removed"
    case siteRevoked = "site-revoked"
    case siteKeyAccepted = "site-key-accepted"
    case vmCreated = "vm-created"
    case vmUndeleted = "vm-undeleted"
    case vmDeleted = "vm-deleted"
    case vmPurged = "vm-purged"
    case retentionSet = "retention-set"
    case vmChanged = "vm-changed"
    case vmChangesPending = "vm-changes-pending"
    case vmChangesCleared = "vm-changes-cleared"
    case vmRenamed = "vm-renamed"
    case vmPolicyChanged = "vm-policy-changed"
    case vmDependencyRemoved = "vm-dependency-removed"
    case vmBalancing = "vm-balancing"
    case protectionLost = "protection-lost"
    case protectionRestored = "protection-restored"
    case warningAcknowledged = "warning-acknowledged"
    case acknowledgmentWithdrawn = "acknowledgment-withdrawn"
    case acknowledgmentExpired = "acknowledgment-expired"
    case balancingSet = "balancing-set"
    case replicationConfigured = "replication-configured"
    case replicationDisabled = "replication-disabled"
    case replicationRuleSet = "replication-rule-set"
    case replicationRuleRemoved = "replication-rule-removed"
    case rehearsalScheduled = "rehearsal-scheduled"
    case rehearsalRemoved = "rehearsal-removed"
    case rehearsalStarted = "rehearsal-started"
    case rehearsalPassed = "rehearsal-passed"
    case rehearsalFailed = "rehearsal-failed"
    case rehearsalAborted = "rehearsal-aborted"
    case rehearsalOverdue = "rehearsal-overdue"
    case replicationLate = "replication-late"
    case replicationCaughtUp = "replication-caught-up"
    case replicaCreated = "replica-created"
    case replicaFailedOver = "replica-failed-over"
    case replicaFailedBack = "replica-failed-back"
    case failoverPointChanged = "failover-point-changed"
    case failoverCommitted = "failover-committed"
    case vmSuperseded = "vm-superseded"
    case vmLeftSite = "vm-left-site"
    case vmArrivedAtSite = "vm-arrived-at-site"
    case vmPolicyNodeRemoved = "vm-policy-node-removed"
    case vmPolicyUnrestricted = "vm-policy-unrestricted"
    case vmStarted = "vm-started"
    case vmStopped = "vm-stopped"
    case vmPaused = "vm-paused"
    case vmResumed = "vm-resumed"
    case vmRestarted = "vm-restarted"
    case vmReset = "vm-reset"
    case balloonVerified = "balloon-verified"
    case balloonFailed = "balloon-failed"
    case standbySynchronized = "standby-synchronized"
    case standbyDropped = "standby-dropped"
    case vmContinued = "vm-continued"
    case takeoverFailed = "takeover-failed"
    case vmSaved = "vm-saved"
    case vmStateRestored = "vm-state-restored"
    case vmStateDiscarded = "vm-state-discarded"
    case snapshotCreated = "snapshot-created"
    case snapshotDeleted = "snapshot-deleted"
    case vmReverted = "vm-reverted"
    case vmMigrated = "vm-migrated"
    case vmFailedOver = "vm-failed-over"
    case vmFailoverStarted = "vm-failover-started"
    case vmStartFailed = "vm-start-failed"
    case vmStartBlocked = "vm-start-blocked"
    case vmReassigned = "vm-reassigned"
    case vmOwnerCorrected = "vm-owner-corrected"
    case vmOwnershipRenewed = "vm-ownership-renewed"
    case vmNote = "vm-note"
    case vmRestored = "vm-restored"
    case backupPlanSet = "backup-plan-set"
    case backupPlanRemoved = "backup-plan-removed"
    case backupFailed = "backup-failed"
    case backupRecovered = "backup-recovered"
    case backupNotFrozen = "backup-not-frozen"
    case backupVerified = "backup-verified"
    case backupNotVerified = "backup-not-verified"
    case backupRunFinished = "backup-run-finished"
    case backupPruneFailed = "backup-prune-failed"
    case configurationBackupFailed = "configuration-backup-failed"
    case repositoryAdded = "repository-added"
    case backupsEnded = "backups-ended"
    case repositoryRemoved = "repository-removed"
    case repositoryCheckFailed = "repository-check-failed"
    case repositoryCheckPassed = "repository-check-passed"
    case authorityRenewed = "authority-renewed"
    case certificateIssued = "certificate-issued"
    case nodeCertificateIssued = "node-certificate-issued"
    case corosyncKeyChanged = "corosync-key-changed"
    case userAdded = "user-added"
    case userChanged = "user-changed"
    case userRemoved = "user-removed"
    case twoFactorEnabled = "two-factor-enabled"
    case twoFactorDisabled = "two-factor-disabled"
    case recoveryCodeUsed = "recovery-code-used"
    case tokenCreated = "token-created"
    case tokenRevoked = "token-revoked"
    case ssoEnabled = "sso-enabled"
    case ssoDisabled = "sso-disabled"
    case directorySet = "directory-set"
    case directoryRemoved = "directory-removed"
    case directoryFailed = "directory-failed"
    case directoryRecovered = "directory-recovered"
    case directoryUserUpdated = "directory-user-updated"
    case directoryUserSuspended = "directory-user-suspended"
    case receiverSet = "receiver-set"
    case receiverRemoved = "receiver-removed"
    case receiverFailed = "receiver-failed"
    case receiverRecovered = "receiver-recovered"
    case operationStarted = "operation-started"
    case operationCompleted = "operation-completed"
    case operationFailed = "operation-failed"
    case updateStarted = "update-started"
    case updateCompleted = "update-completed"
    case updateFailed = "update-failed"
    case nodeUpdated = "node-updated"

    /// The kind of the events that have this code.
    public var kind: ClusterEvent.Kind {
        switch self {
        case .clusterCreated: .clusterCreated
        case .clusterDestroyed: .clusterDestroyed
        case .levelRaised, .note, .networkSet, .networkRemoved, .vmRestored, .backupPlanSet, .backupPlanRemoved, .backupFailed,
            .backupRecovered, .backupNotFrozen, .backupVerified, .backupNotVerified, .backupRunFinished, .backupPruneFailed,
            .configurationBackupFailed, .repositoryAdded, .repositoryRemoved, .repositoryCheckFailed, .repositoryCheckPassed,
            .updateStarted, .updateCompleted, .updateFailed, .nodeUpdated:
            .noted
        case .ruleSetConfigured, .ruleSetRemoved: .noted
        case .deviceMappingSet, .deviceMappingRemoved, .nodeAwaitsPowerFence: .noted
        case .memoryOvercommitSet: .memoryChanged
        case .balloonVerified, .balloonFailed: .noted
        case .standbySynchronized, .standbyDropped, .takeoverFailed: .noted
        case .vmContinued: .machineMoved
        case .shareSet, .shareRemoved, .nodePartlyFenced: .noted
        case .rehearsalScheduled, .rehearsalRemoved, .rehearsalStarted, .rehearsalPassed, .rehearsalFailed, .rehearsalAborted,
            .rehearsalOverdue:
            .noted
        case .replicationRuleSet, .replicationRuleRemoved, .replicationLate, .replicationCaughtUp: .noted
        case .balancingSet, .vmBalancing, .protectionLost, .protectionRestored, .backupsEnded, .volumeUnreachable: .noted
        case .warningAcknowledged, .acknowledgmentWithdrawn, .acknowledgmentExpired: .noted
        case .replicationConfigured, .replicationDisabled, .replicaCreated, .replicaFailedBack: .machineChanged
        case .replicaFailedOver, .vmSuperseded, .vmLeftSite, .vmArrivedAtSite: .machineMoved
        case .vmDependencyRemoved: .machineChanged
        case .failoverPointChanged, .failoverCommitted: .machineChanged
        case .siteTokenCreated, .sitePaired, .siteChanged, .siteRemoved, .siteRevoked, .siteKeyAccepted: .noted
        case .nodeAdded: .nodeAdded
        case .nodeEvicted: .nodeEvicted
        case .nodeUp: .nodeUp
        case .nodeStopped: .nodeStopped
        case .nodeUnreachable, .nodeAwaited, .nodeLate, .nodeFailed: .nodeLost
        case .nodeIsolated: .nodeIsolated
        case .nodeFenceRequested: .nodeFenceRequested
        case .nodeFenced: .nodeFenced
        case .nodeConfirmedOff: .nodeConfirmedOff
        case .nodeQuarantined: .nodeQuarantined
        case .nodeDraining: .nodeDraining
        case .nodePaused, .nodeDrained: .nodePaused
        case .nodeResumed, .nodeQuarantineEnded: .nodeResumed
        case .fenceDeviceSet, .fenceDeviceRemoved, .fencingOrderSet: .fencingChanged
        case .quorumModelSet, .quorumOptionsSet, .resilienceSet: .quorumChanged
        case .votesChanged: .votesChanged
        case .quorumForced: .quorumForced
        case .witnessSet, .witnessRemoved: .witnessSet
        case .witnessMaintenanceStarted, .witnessMaintenanceEnded: .witnessMaintenance
        case .witnessUnreachable: .witnessLost
        case .witnessReturned: .witnessReturned
        case .diskAdded: .diskAdded
        case .diskRemoved: .diskRemoved
        case .volumeDraining, .volumeResumed, .backendAdded, .backendChanged, .backendRemoved: .diskChanged
        case .volumeEncryptionSet: .diskChanged
        case .encryptionKeyAdded, .encryptionKeyRemoved: .noted
        case .imageAdded: .imageAdded
        case .imageRemoved: .imageRemoved
        case .vmCreated, .vmUndeleted: .machineAdded
        case .vmDeleted: .machineRemoved
        case .vmPurged: .machineRemoved
        case .retentionSet: .diskChanged
        case .vmChanged, .vmChangesPending, .vmChangesCleared, .vmRenamed, .vmPolicyChanged, .vmPolicyNodeRemoved, .vmPolicyUnrestricted:
            .machineChanged
        case .vmStarted: .machineStarted
        case .vmStopped: .machineStopped
        case .vmPaused, .vmSaved: .machineStopped
        case .vmResumed, .vmRestarted, .vmReset, .vmStateRestored: .machineStarted
        case .vmStateDiscarded, .snapshotCreated, .snapshotDeleted, .vmReverted: .machineChanged
        case .vmMigrated, .vmFailedOver, .vmReassigned, .vmOwnerCorrected: .machineMoved
        case .vmOwnershipRenewed, .vmNote, .vmFailoverStarted, .vmStartFailed, .vmStartBlocked: .machineReconciled
        case .authorityRenewed, .certificateIssued, .nodeCertificateIssued, .corosyncKeyChanged: .certificateIssued
        case .userAdded, .userChanged, .userRemoved, .twoFactorEnabled, .twoFactorDisabled, .recoveryCodeUsed, .tokenCreated, .tokenRevoked,
            .ssoEnabled, .ssoDisabled:
            .userChanged
        case .directorySet, .directoryRemoved, .directoryUserUpdated, .directoryUserSuspended: .userChanged
        case .directoryFailed, .directoryRecovered: .noted
        case .receiverSet, .receiverRemoved: .notificationsChanged
        case .receiverFailed: .receiverLost
        case .receiverRecovered: .receiverReturned
        case .operationStarted: .operationBegan
        case .operationCompleted, .operationFailed: .operationEnded
        }
    }
}

/// Read access to the fields of an event, for formatting.
@dynamicMemberLookup
package struct EventFields {
    private let values: [String: String]
    package init(_ values: [String: String]) { self.values = values }

    /// A required field. A missing one is shown as `{name}`.
    package subscript(dynamicMember name: String) -> String { values[name] ?? "{\(name)}" }
    /// An optional field.
    package subscript(name: String) -> String? { values[name] }
    /// Whether a Boolean field is true.
    package func isTrue(_ name: String) -> Bool { values[name] == "true" }
    /// The items of a list field.
    package func list(_ name: String) -> [String] { values[name]?.split(separator: ", ").map(String.init) ?? [] }
    /// The items of a list field whose items have the form `key=value`.
    package func pairs(_ name: String) -> [(key: String, value: String)] {
        list(name).compactMap { item in item.lastIndex(of: "=").map { (String(item[..<$0]), String(item[$0...].dropFirst())) } }
    }
}
