/// Formats events for display. This text is not replicated state, so you can reword it freely.
struct EventText {
    private let code: String
    private let values: [String: String]
    private var f: EventFields { EventFields(values) }

    /// A field such as `vmDisplayName` replaces the identifier in the field `vm`.
    init(code: String, fields: [String: String]) {
        self.code = code
        values = ["vm", "snapshot", "image"].reduce(into: fields) { $0[$1] = fields[$1 + "DisplayName"] ?? fields[$1] }
    }

    /// The old and new values of the settings; nil if the event has none.
    var changes: [SettingChange]? { SettingChange.all(in: values, ofVM: values["vm"] != nil) }

    /// The message. A code from a newer version is shown with its fields.
    var sentence: String {
        if let known = EventCode(rawValue: code) { return sentence(of: known) }
        let details = values.filter { $0.key != "reason" }.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        return details.isEmpty ? "Event \(code)." : "Event \(code) (\(details.joined(separator: ", ")))."
    }

    /// Why the event happened and who requested it; nil if neither is known.
    func cause(requestedBy user: String?) -> String? {
        guard let user else { return reason }
        return reason.map { "\($0) (requested by \(user))" } ?? "requested by \(user)"
    }

    private var reason: String? {
        switch EventCode(rawValue: code) {
        case .vmStateDiscarded where f["forced"] != nil: "Quorum was forced, so the disks may be newer than the saved state."
        case .nodeAwaited: "All nodes were off."
        case .nodeLate: "All nodes had lost quorum."
        case .nodeFailed: "Its storage heartbeat has stopped."
        case .nodeIsolated: "Its storage heartbeat continues."
        case .nodeQuarantined: "The node failed \(f.failures) times within an hour."
        case .repositoryCheckFailed: checkFindings
        case .vmChanged where f.isTrue("wasPending"): "The pending changes took effect."
        case _ where f.isTrue("sourceFailed"): "\(f.source) failed or was stopped."
        default: f["reason"]
        }
    }

    private func sentence(of code: EventCode) -> String {
        switch code {
        case .clusterCreated: "Cluster \(f.cluster) was created with \(f.nodes)."
        case .clusterDestroyed: "Cluster \(f.cluster) was destroyed."
        case .levelRaised: "The configuration level is now \(f.level). Nodes with older versions of Apus can no longer join."
        case .memoryOvercommitSet: "The memory overcommit limit is now \(f.percent)% of each host's memory."
        case .note: f.text
        case .nodeAdded: "\(f.node) joined the cluster."
        case .nodeEvicted: "\(f.node) was evicted from the cluster."
        case .nodeUp: "\(f.node) is up."
        case .nodeStopped: "\(f.node) stopped."
        case .nodeUnreachable: "\(f.node) is unreachable."
        case .nodeAwaited:
            "\(f.node) is not back yet. Its VMs fail over after \(f.seconds) s. If it stays off, run: apus node confirm-off \(f.node)"
        case .nodeLate: "\(f.node) has not rejoined the cluster. Fencing is delayed by \(f.seconds) s."
        case .nodeFailed: "\(f.node) has failed."
        case .nodeIsolated: "\(f.node) is isolated. Its VMs keep running."
        case .nodeFenceRequested: "Fencing of \(f.node) was requested."
        case .nodeFenced: "\(f.node) was fenced."
        case .nodePartlyFenced: "\(f.node) was fenced from all volumes except those on NFS. Its VMs on the other volumes fail over."
        case .nodeAwaitsPowerFence:
            "\(f.node) was fenced by reservations. These VMs fail over only after it is powered off or reset: \(f.vms)."
        case .nodeConfirmedOff: "An administrator confirmed that \(f.node) is powered off. Apus did not verify this."
        case .nodeQuarantineEnded: "The quarantine of \(f.node) ended because the node has been up for \(f.minutes) minutes."
        case .nodeQuarantined where f["minutes"] != nil:
            "\(f.node) is quarantined until it has been up for \(f.minutes) minutes. It receives only VMs that no other node can run."
        case .nodeQuarantined: "\(f.node) is quarantined and accepts no VMs. To end the quarantine, run: apus node resume \(f.node)"
        case .nodeDraining: "\(f.node) is being drained."
        case .nodePaused: "\(f.node) is paused and accepts no new VMs."
        case .nodeDrained: "\(f.node) is drained and paused."
        case .nodeResumed: "\(f.node) was resumed and accepts VMs again."
        case .fenceDeviceSet: "The fence device of \(f.node) was set. It uses the agent \(f.agent)."
        case .fenceDeviceRemoved: "The fence device of \(f.node) was removed."
        case .fencingOrderSet: "The fencing order is now: \(f.levels)."
        case .quorumModelSet: "The quorum model is now \(model)\(f.isTrue("automatic") ? " (selected automatically)" : "")."
        case .quorumOptionsSet: "Dynamic quorum is \(onOff("dynamic")). \(pauseLimit)"
        case .resilienceSet: resilience
        case .votesChanged: "The quorum votes are now: \((f.list("votes") + ["witness=\(f.witnessVotes)"]).joined(separator: ", "))."
        case .quorumForced:
            "Quorum was forced on \(f.nodes). Changes that the other nodes make in the meantime are discarded when they rejoin."
        case .witnessSet: "The cluster now uses the \(witness)."
        case .witnessRemoved: "The cluster now has no witness."
        case .witnessMaintenanceStarted: "The \(witness) is in maintenance mode and will lose its vote."
        case .witnessMaintenanceEnded: "The \(witness) is no longer in maintenance mode."
        case .witnessUnreachable: "The \(witness) is unreachable from all nodes."
        case .witnessReturned: "The \(witness) is reachable again."
        case .diskAdded where f["volume"] != nil: "Volume \(f.volume) was added to the cluster."
        case .diskRemoved where f["volume"] != nil: "Volume \(f.volume) was removed from the cluster."
        case .volumeUnreachable:
            "No node can reach \(f.volumes).\(f["vmCount"].map { " \(plural($0, "VM")) cannot access \($0 == "1" ? "its" : "their") disks." } ?? "")"
        case .diskAdded: "Shared disk \(f.disk) was added to the cluster."
        case .diskRemoved: "Shared disk \(f.disk) was removed from the cluster."
        case .backendAdded: "The cluster was connected to \(f.location) (\(f.backend)) as disk \(f.disk)."
        case .backendChanged where f.backend == "local": "The path of a local disk was changed to \(f.location)."
        case .backendChanged: "The name, monitors or credentials of the Ceph image \(f.location) were changed."
        case .backendRemoved: "The cluster was disconnected from \(f.location) (\(f.backend))."
        case .volumeDraining: "Volume \(f.volume) is being drained."
        case .volumeResumed: "Volume \(f.volume) accepts VMs and images again."
        case .imageAdded: "Image \(f.image) was added."
        case .imageRemoved: "Image \(f.image) was removed."
        case .networkSet: "Network \(f.network) was configured: \(network)\(f.isTrue("isolated") ? ", isolated" : "")."
        case .siteTokenCreated: "A site pairing token was created."
        case .sitePaired: "This cluster was paired with site \(f.site)."
        case .siteChanged: "The settings of site \(f.site) were changed."
        case .siteRemoved: "The pairing with site \(f.site) was removed."
        case .siteRevoked: "Site \(f.site) revoked its pairing with this cluster. Replication has stopped."
        case .siteKeyAccepted: "Site \(f.site) renewed its key. Its previous key is no longer accepted."
        case .networkRemoved: "Network \(f.network) was removed."
        case .ruleSetConfigured:
            "Rule set \(f.ruleSet) was configured (rules: \(f.rules), tags: \(f["tags"] ?? "none"))."
        case .ruleSetRemoved: "Rule set \(f.ruleSet) was removed."
        case .deviceMappingSet: "Device mapping \(f.mapping) was configured (devices: \(f.devices))."
        case .deviceMappingRemoved: "Device mapping \(f.mapping) was removed."
        case .shareSet: "Share \(f.share) was configured: \(f.source)."
        case .volumeEncryptionSet: "Volume \(f.volume) \(f.isTrue("required") ? "now requires" : "no longer requires") encryption."
        case .encryptionKeyAdded: "The encryption key \(f.key) \(f.isTrue("current") ? "is now the current key" : "was added")."
        case .encryptionKeyRemoved: "The encryption key \(f.key) was removed."
        case .shareRemoved: "Share \(f.share) was removed."
        case .vmCreated: "\(f.vm) was created on \(f.node)."
        case .vmUndeleted: "\(f.vm) was undeleted on \(f.node).\(macAddresses)"
        case .vmDeleted: "\(f.vm) was deleted."
        case .vmPurged:
            "The deleted VM \(f.vm) (\(f.id)) was purged\(f.isTrue("expired") ? ", because its retention period had ended" : "")."
        case .retentionSet: "Deleted VMs and replaced disks are now kept for \(Quantity.text(seconds: Int(f.seconds) ?? 0))."
        case .vmChanged: "The settings of \(f.vm) were changed."
        case .vmChangesPending: "\(f.vm) has pending changes that take effect at its next start."
        case .vmChangesCleared: "\(f.vm) no longer has pending changes."
        case .vmRenamed: "\(f.previousName) was renamed to \(f.vm)."
        case .vmPolicyChanged: "The high availability policy of \(f.vm) was changed."
        case .vmDependencyRemoved: "\(f.vm) no longer starts after \(f.dependency), because \(f.dependency) was deleted."
        case .rehearsalScheduled: "Rehearsal \(f.rehearsal) was scheduled."
        case .rehearsalRemoved: "Rehearsal \(f.rehearsal) was removed."
        case .rehearsalStarted: "Rehearsal \(f.rehearsal) started."
        case .rehearsalPassed: "Rehearsal \(f.rehearsal) passed with a recovery time of \(f.seconds) s."
        case .rehearsalFailed: "Rehearsal \(f.rehearsal) failed. See: apus replica rehearsal show \(f.rehearsal)"
        case .rehearsalAborted: "Rehearsal \(f.rehearsal) ended without a result."
        case .rehearsalOverdue: "Rehearsal \(f.rehearsal) is overdue. See: apus replica rehearsal show \(f.rehearsal)"
        case .replicationConfigured: "Replication of \(f.vm) with site \(f.site) was configured."
        case .replicationRuleSet: "VMs with the tag \(f.tag) are replicated to site \(f.site)."
        case .replicationRuleRemoved: "VMs with the tag \(f.tag) are no longer replicated automatically."
        case .replicationLate: "Replication of \(f.vms) is late. See: apus replica list"
        case .replicationCaughtUp: "Replication of \(f.vms) has caught up."
        case .replicationDisabled: "\(f.vm) is no longer replicated to site \(f.site)."
        case .replicaCreated: "Site \(f.site) started to replicate \(f.vm) to this cluster."
        case .replicaFailedOver: "\(f.vm) failed over from site \(f.site) to this cluster."
        case .failoverPointChanged: "\(f.vm) was switched to another recovery point. Its writes since the failover were discarded."
        case .failoverCommitted: "The failover of \(f.vm) was committed. Its recovery points at this site were deleted, except pinned ones."
        case .replicaFailedBack: "\(f.vm) is now a replica of the VM at site \(f.site)."
        case .vmSuperseded: "Site \(f.site) took over \(f.vm) in a failover. The VM cannot run in this cluster."
        case .vmLeftSite: "\(f.vm) was moved to site \(f.site)."
        case .vmArrivedAtSite: "\(f.vm) was moved from site \(f.site) to \(f.node)."
        // The protection may never have existed, such as failover after a second node has joined without a witness.
        case .protectionLost: "Protection is unavailable: \(f.protections)."
        case .protectionRestored: "Protection is available: \(f.protections)."
        case .warningAcknowledged: "A warning was acknowledged: \(f.warning)"
        case .acknowledgmentWithdrawn: "The acknowledgment of a warning was withdrawn: \(f.warning)"
        case .acknowledgmentExpired: "An acknowledgment expired, because its warning ended or changed: \(f.warning)"
        case .vmBalancing: "Automatic balancing is migrating \(f.vm) from \(f.node) to \(f.destination)."
        case .balancingSet:
            "Automatic balancing is \(f.isTrue("enabled") ? "on" : "off"). "
                + "The thresholds are \(f.cpuPercent)% CPU and \(f.memoryPercent)% memory for \(f.seconds) s."
        case .vmPolicyNodeRemoved: "\(f.evictedNode) was removed from the high availability policy of \(f.vm)."
        case .vmPolicyUnrestricted: "\(f.vm) can now run on any node, because its only possible owner, \(f.evictedNode), was evicted."
        case .vmStarted: "\(f.vm) started on \(f.node)."
        case .vmStopped: "\(f.vm) stopped."
        case .vmPaused: "\(f.vm) was paused."
        case .vmResumed: "\(f.vm) was resumed."
        case .vmRestarted: "\(f.vm) was restarted on \(f.node)."
        case .vmReset: "\(f.vm) was reset."
        case .balloonVerified: "The memory balloon of \(f.vm) works. The VM can start with \(f.startupMiB) MiB."
        case .balloonFailed: "The memory balloon of \(f.vm) does not work. A start or failover needs its full memory."
        case .standbySynchronized: "The standby of \(f.vm) on \(f.node) is synchronized. The guest can continue there if its node fails."
        case .standbyDropped:
            "The standby of \(f.vm) on \(f.node) was dropped because \(StandbyDropReason(rawValue: f.cause)?.clause ?? f.cause)."
        case .vmContinued: "\(f.vm) failed over from \(f.source) to \(f.node), and continued from its last checkpoint."
        case .takeoverFailed: "\(f.vm) could not continue from its standby on \(f.node). The guest boots instead."
        case .vmSaved: "\(f.vm) was saved on \(f.node)."
        case .vmStateRestored: "\(f.vm) continued from its saved state on \(f.node)."
        case .vmStateDiscarded: "The saved state of \(f.vm) was discarded."
        case .snapshotCreated: "Snapshot \(f.snapshot) of \(f.vm) was created."
        case .snapshotDeleted: "Snapshot \(f.snapshot) of \(f.vm) was deleted."
        case .vmReverted: "\(f.vm) was reverted to snapshot \(f.snapshot)."
        case .vmMigrated: "\(f.vm) migrated from \(f.source) to \(f.node)."
        case .vmFailedOver where f.source == f.node: "\(f.vm) runs on \(f.node) again after its failover."
        case .vmFailedOver: "\(f.vm) failed over from \(f.source) to \(f.node)."
        case .vmFailoverStarted: "The failover of \(f.vm) from \(f.source) began. \(f.node) is starting the VM."
        case .vmStartFailed: "\(f.vm) failed to start on \(f.node). \(f.destination) tries next."
        case .vmStartBlocked: "No node can start \(f.vm). The cluster keeps trying."
        case .vmReassigned where f.isTrue("starts"): "\(f.vm) was reassigned from \(f.source) to \(f.node), which starts it again."
        case .vmReassigned: "\(f.vm) was reassigned from \(f.source) to \(f.node). It remains stopped."
        case .vmOwnerCorrected: "The owner of \(f.vm) was corrected to \(f.node)."
        case .vmOwnershipRenewed: "\(f.node) renewed its ownership of \(f.vm)."
        case .vmNote: f.text
        case .vmRestored: "The restore of \(f.vm) is complete. Its disks no longer depend on the backup."
        case .backupPlanSet: "Backup plan \(f.plan) backs up \(backupScope) to \(f.repository), \(backupSchedule) (\(f.timeZone))."
        case .backupsEnded: "No backup plan includes \(f.vms)\(f["more"].map { " and \($0) more" } ?? "") now. See: apus backup list"
        case .backupPlanRemoved: "Backup plan \(f.plan) was removed. Existing backups are kept."
        case .backupFailed: "Backup plan \(f.plan) failed to back up \(f.vm)."
        case .backupRecovered: "Backup plan \(f.plan) backed up \(f.vm) successfully after an earlier failure."
        case .backupNotFrozen: "The backup of \(f.vm) is only crash-consistent, because the guest file systems were not frozen."
        case .backupVerified: "The backup of \(f.vm) by plan \(f.plan) was verified: the VM boots and the guest responds."
        case .backupNotVerified: "The backup of \(f.vm) by plan \(f.plan) could not be verified."
        case .backupRunFinished:
            "Backup plan \(f.plan) backed up \(plural(f.count, "VM")).\(f["failed"].map { " Not backed up: \($0)." } ?? "")"
        case .backupPruneFailed: "Backup plan \(f.plan) failed to remove expired backups."
        case .configurationBackupFailed: "Backup plan \(f.plan) failed to back up the cluster configuration."
        case .repositoryAdded: "Backup repository \(f.repository) was added."
        case .repositoryRemoved: "Backup repository \(f.repository) was removed from the cluster. Its data was not deleted."
        case .repositoryCheckFailed: "Backup repository \(f.repository) failed its integrity check."
        case .repositoryCheckPassed: "Backup repository \(f.repository) passed its integrity check again."
        case .authorityRenewed: "The cluster has a new certificate authority (CA). Nodes renew their certificates automatically."
        case .certificateIssued: "A certificate was issued for \(f.subject)."
        case .nodeCertificateIssued: "\(f.node) has a new certificate."
        case .corosyncKeyChanged: "The encryption key of the Corosync links was replaced."
        case .userAdded: "User \(f.user) was added with the role \(f.role)\(tags)."
        case .userChanged: "User \(f.user) was changed and has the role \(f.role)\(tags)."
        case .userRemoved: "User \(f.user) was removed."
        case .twoFactorEnabled: "Two-factor authentication was enabled for \(f.user)."
        case .twoFactorDisabled: "Two-factor authentication was disabled for \(f.user)."
        case .recoveryCodeUsed: "\(f.user) signed in with a recovery code and has \(plural(f.remaining, "code")) left."
        case .tokenCreated: "API token \(f.label) with the role \(f.role) was created for \(f.user)."
        case .tokenRevoked: "API token \(f.label) of \(f.user) was revoked."
        case .ssoEnabled: "Single sign-on was enabled with the identity provider \(f.issuer)."
        case .ssoDisabled: "Single sign-on was disabled."
        case .directorySet: "Directory sign-in was configured with \(f.servers)."
        case .directoryRemoved: "Directory sign-in was disabled, and all directory users were removed."
        case .directoryFailed: "The directory check failed on \(f.node), so directory users can lose access. See: apus user directory test"
        case .directoryRecovered: "The directory check succeeds on \(f.node) again."
        case .directoryUserUpdated:
            "Directory user \(f.user)\(f["previous"].map { " (renamed from \($0))" } ?? "") has the role \(f.role)\(tags)."
        case .directoryUserSuspended:
            "Directory user \(f.user) lost access. \(DirectoryDenial(rawValue: f.denial)?.explanation ?? f.denial)"
        case .receiverSet: "Receiver \(f.receiver) is notified of \(severities) \(channel)."
        case .receiverRemoved: "Receiver \(f.receiver) was removed."
        case .receiverFailed: "Notifications cannot be delivered to \(f.receiver). Apus keeps retrying."
        case .receiverRecovered: "Notifications are delivered to \(f.receiver) again."
        case .operationStarted: "\(operation) started."
        case .operationCompleted: "\(operation) completed."
        case .operationFailed: "\(operation) failed."
        case .updateStarted: "A rolling update of \(f["nodes"] ?? "all hosts")\(f["release"].map { " to Debian \($0)" } ?? "") started."
        case .updateCompleted: "All hosts are up to date."
        case .updateFailed: "The rolling update stopped before it was complete.\(pausedNode)"
        case .nodeUpdated: "\(f.node) is up to date."
        }
    }

    // MARK: Parts of messages

    private func plural(_ count: String, _ noun: String) -> String { "\(count) \(noun)\(count == "1" ? "" : "s")" }
    private func onOff(_ name: String) -> String { f.isTrue(name) ? "on" : "off" }
    private var model: String { QuorumModel(rawValue: f.model)?.description ?? f.model }
    private var witness: String { f["share"].map { "witness file share \($0)" } ?? "witness disk \(f.disk)" }
    private var pauseLimit: String {
        f["pauseLimitSeconds"].map { "VMs that are paused without quorum are stopped after \($0) s." }
            ?? "VMs that are paused without quorum are not stopped."
    }
    private var resilience: String {
        """
        Isolation limit: \(f["isolationLimitSeconds"].map { "\($0) s" } ?? "none"). Token timeout: \(f.tokenMilliseconds) ms. \
        Fallback to the migration network: \(onOff("migrationNetwork")). \(pauseLimit)
        """ + (f["heartbeatTimeoutMilliseconds"].map { " Heartbeat timeout: \($0) ms." } ?? "")
    }
    private var network: String {
        guard let uplink = f["uplink"] else { return "no uplink" }
        return f["vlan"].map { "VLAN \($0) on \(uplink)" } ?? "untagged on \(uplink)"
    }
    private var macAddresses: String {
        f.pairs("macAddresses").map { " Network adapter \($0.key) has the new MAC address \($0.value)." }.joined()
    }
    private var backupScope: String {
        (f["vms"] ?? (f["tag"] == nil ? "all VMs" : "VMs")) + (f["tag"].map { " with the tag \($0)" } ?? "")
    }
    private var backupSchedule: String {
        guard let minutes = f["intervalMinutes"].flatMap({ Int($0) }) else { return "every day at \(f.time)" }
        return "every \(minutes.isMultiple(of: 60) ? "\(minutes / 60) h" : "\(minutes) min") from \(f.time)"
    }
    private var checkFindings: String {
        let subjects = (f.isTrue("configuration") ? ["the cluster configuration"] : []) + f.list("vms")
        let names = subjects.joined(separator: ", ") + (f["moreVMs"].map { " and \($0) more" } ?? "")
        let damage = f["damaged"].map { "\(plural($0, "backup")) \($0 == "1" ? "is" : "are") damaged: \(names)." }
        let sentences = [damage, f["reason"]].compactMap(\.self)
        return sentences.isEmpty ? "A pack file is damaged." : sentences.joined(separator: " ")
    }
    private var tags: String { f["tags"] == nil ? "" : " for VMs with the tag \(f.list("tags").joined(separator: " or "))" }
    private var severities: String {
        switch ClusterEvent.Severity(rawValue: f.severity) {
        case .information: "all events"
        case .warning: "warnings and errors"
        case .error: "errors"
        case nil: f.severity
        }
    }
    private var channel: String { f["recipients"].map { "by email to \($0)" } ?? "by webhook at \(f.host)" }
    private var operation: String {
        switch PendingOperation.Kind(rawValue: f.operation) {
        case .addNode: "The operation to add \(f["node"] ?? "a node")"
        case .replaceWitness: "The operation to replace the witness"
        case nil: "The operation \(f.operation)"
        }
    }
    private var pausedNode: String {
        f.isTrue("paused") ? " \(f.node) accepts no VMs until you run: apus node resume \(f.node) --failback" : ""
    }
}
