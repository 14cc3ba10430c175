import ClusterModel
import ISCSI
import KernelDisks
import Logging
import Membership
import NodeContext
import SCSI
import SharedDisks

/// Closes the iSCSI sessions of a failed node at the target (decision 0092).
///
/// tgt answers a reset only after it has sent the data of all reads, which a dead node never accepts. A login with the name and the ISID of
/// the dead session makes the target drop that session (RFC 7143 section 6.3.5). This only saves time and proves nothing.
extension VolumeAccess {
    /// How often a node compares its sessions with the configuration.
    private static let portCheckInterval = Duration.seconds(10)

    /// One of this node's sessions to the volumes.
    private struct Login {
        var target: ISCSITarget
        var sessionID: UInt64
    }

    private func logins(on place: Place) async throws -> [Login] {
        guard place.path == .san, !place.disks.isEmpty else { return [] }
        guard storage.usesKernelDisks else {
            let node = await storage.name
            let identity = ISCSISessionIdentity(stableFor: DataPathProcess.identitySeed(of: node))
            return [Login(target: try StorageAccess.target(of: storage.configuration, node: node), sessionID: identity.rawValue)]
        }
        return KernelISCSISession.all(to: place.disks.compactMap { storage.kernelDisk($0.lun.number) }).map { session in
            let credentials = session.credentials().map { ISCSITarget.Credentials(user: $0.user, secret: $0.secret) }
            let target = ISCSITarget(portal: session.portal, name: session.target, initiator: session.initiator, credentials: credentials)
            return Login(target: target, sessionID: session.sessionID)
        }
    }

    /// Records this node's sessions in the configuration if they have changed.
    func publishInitiatorPorts(on path: DataPathID) async throws {
        guard path == .san, ContinuousClock.now >= nextPortCheck, let place = try await place(on: path), !place.disks.isEmpty
        else { return }
        let ports = try await logins(on: place).prefix(InitiatorPort.limit).map {
            InitiatorPort(target: $0.target.name, initiator: $0.target.initiator, sessionID: $0.sessionID)
        }
        if ports != place.state.nodes[place.node]?.initiatorPorts ?? [] {
            // The next round tries again.
            guard case .applied = await context.engine.submit(.setInitiatorPorts(node: place.node, ports: ports), requestedBy: nil).outcome
            else {
                return
            }
        }
        nextPortCheck = .now + Self.portCheckInterval
    }

    /// Closes the sessions of a node that is being fenced, unless it has returned. A failure is logged, and the fence continues to wait.
    func closeSessions(of node: NodeID, on place: Place) async {
        let (then, now) = (place.state.nodes[node], await context.engine.view?.state.nodes[node])
        guard place.path == .san, let ports = then?.initiatorPorts, now?.presence == then?.presence, now?.lossIndex == then?.lossIndex
        else { return }
        let name = place.state.name(of: node)
        do {
            // The fences of all volumes share one attempt.
            try await errands.run(.closeSessions(node), waiting: DiskPatience.question) { [logger] in
                do { try await self.close(ports, through: self.logins(on: place), of: name) } catch {
                    logger.warning("cannot read the iSCSI settings of this node", metadata: ["reason": "\(error)"])
                }
            }
        } catch {
            logger.debug("stopped waiting for the sessions of a failed node to close", metadata: ["node": "\(name)"])
        }
    }

    private func close(_ ports: [InitiatorPort], through logins: [Login], of node: String) async {
        // Each portal can belong to another portal group, which has its own sessions. One dead path must not delay the others.
        await withDiscardingTaskGroup { [logger] group in
            for own in Set(logins.map(\.target)) {
                group.addTask {
                    // A shared initiator name is a configuration error. The login would then close this node's own session.
                    for port in ports where port.target == own.name && port.initiator != own.initiator {
                        guard let identity = ISCSISessionIdentity(rawValue: port.sessionID) else { continue }
                        var target = own
                        target.initiator = port.initiator
                        do throws(ISCSIError) {
                            try await ISCSISession.closeSession(to: target, identity: identity)
                            logger.notice(
                                "closed an iSCSI session of a failed node", metadata: ["node": "\(node)", "portal": "\(own.portal)"])
                        } catch {
                            // A target can lock out an initiator after several failed logins.
                            return logger.warning(
                                "cannot close an iSCSI session of a failed node, waiting for the target",
                                metadata: ["node": "\(node)", "reason": "\(error)"])
                        }
                    }
                }
            }
        }
    }
}
