import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext
import SCSI
import SharedDisks

/// Volumes of a cluster that is gone, and their registrations, which outlive its nodes.
extension VolumeAccess {
    /// A node that lives registers again within a second after it noticed that its key is gone.
    private static let returning = Duration.seconds(5)

    private struct Taken {
        var label: String
        var reservations: PersistentReservations
        var key: ReservationKey
    }

    /// Takes the right to write to volumes from a former cluster, and returns when nothing that it sent can land any more.
    ///
    /// From then on they are reserved for nodes of this cluster, by the registration of this one, which ``register(exceptFor:)`` renews.
    ///
    /// - Parameter volumes: Their labels.
    /// - Returns: What was done to each, by label: a part of a sentence.
    /// - Throws: ``FenceFailure`` when another cluster is registered there, or the former one registers again. Then this node's registrations are
    ///   gone, and the former cluster reserves the volumes anew.
    package func takeOver(_ volumes: [DiskID: String], from former: UUID) async throws -> [String: String] {
        guard let member = context.member else { throw FenceFailure("This node is not a cluster member.") }
        var done: [String: String] = [:]
        var taken: [Taken] = []
        do {
            for (id, label) in volumes.sorted(by: { $0.key < $1.key }) {
                guard let link = try await storage.servedLink(of: id), let disk = link.inventory.disk(id) else {
                    throw FenceFailure("This node cannot access the volume \(label).")
                }
                guard storage.backend(of: id)?.local == nil else {
                    done[label] = "a local disk needs no fencing"
                    continue
                }
                let reservations = PersistentReservations(
                    disk.lun, of: link.session, disk: disk.id.description, survivePowerLoss: link.session.keepsRegistrations)
                done[label] = try await takeOver(label, reservations, from: former, for: member, &taken)
            }
            if !taken.isEmpty { try await Task.sleep(for: Self.returning) }
            for volume in taken {
                let keys = try await Self.keys(volume.reservations, until: .now + DiskPatience.question)
                guard let back = keys.first(where: { $0.belongs(to: former) }) else { continue }
                throw FenceFailure(
                    "The original cluster is still running: its node with ID \(back.node?.rawValue ?? 0) registered with the volume "
                        + "\(volume.label) again."
                )
            }
            return done
        } catch {
            for volume in taken { try? await volume.reservations.unregister(volume.key, until: .now + DiskPatience.question) }
            throw error
        }
    }

    private func takeOver(
        _ label: String, _ reservations: PersistentReservations, from former: UUID, for member: MemberRecord, _ taken: inout [Taken]
    ) async throws -> String {
        let end = ContinuousClock.now + DiskPatience.change
        guard try await Self.areSupported(reservations, until: end) else {
            return "but the storage does not support persistent reservations, so the original cluster is not fenced and must stay off"
        }
        let found = try await Self.keys(reservations, until: end)
        if let stranger = found.first(where: { !$0.belongs(to: former) && !$0.belongs(to: member.clusterID) }) {
            throw FenceFailure(
                "Another cluster is registered with the volume \(label), with key \(stranger). If that cluster now runs the VMs, "
                    + "use its backup. If the volume is no longer in use, remove the key on the storage array.")
        }
        let old = Set(found.filter { $0.belongs(to: former) })
        let holder = try await reservations.reservation(until: end).holder.map { NodeReservationKey(rawValue: $0.key.rawValue) }
        if old.isEmpty, holder?.belongs(to: member.clusterID) == true {
            // By an earlier order, which may not have come as far as this.
            try await reservations.barrier(until: end)
            return "already reserved for this cluster"
        }
        let key = ReservationKey(NodeReservationKey(cluster: member.clusterID, node: member.nodeID, epoch: try nextEpoch()))
        try await reservations.registerIgnoringExisting(key, until: end)
        taken.append(Taken(label: label, reservations: reservations, key: key))
        // On a host of the former cluster, the new key has replaced its old one. PREEMPT of a key that is gone is a reservation conflict.
        for victim in old.intersection(try await Self.keys(reservations, until: end)) {
            try await reservations.preempt(ReservationKey(victim), key: key, until: end)
        }
        if try await reservations.reservation(until: end).holder == nil { try await reservations.reserve(key, until: end) }
        // What was sent before may be on its way.
        try await reservations.barrier(until: end)
        return old.isEmpty ? "no registrations found" : "registrations of the original cluster removed: \(old.count)"
    }

    static func areSupported(
        _ reservations: PersistentReservations, until end: ContinuousClock.Instant
    ) async throws(ReservationError) -> Bool {
        do throws(ReservationError) { try await reservations.capabilities(until: end) } catch {
            if case .unsupported = error { return false }
            throw error
        }
        return true
    }

    private static func keys(
        _ reservations: PersistentReservations, until end: ContinuousClock.Instant
    ) async throws -> [NodeReservationKey] {
        try await reservations.keys(until: end).keys.map { NodeReservationKey(rawValue: $0.rawValue) }
    }
}
