import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeHost
import SwitchoverFrames

/// Runs the readiness check of a local VM. It takes no lock and at most about a second.
package struct ReadinessCheck: Sendable {
    /// A guest can report any number of addresses.
    private static let probeLimit = 4

    private let name: VMName
    private let local: LocalMachine?
    private let readiness: MachinePolicy.Readiness?

    /// - Parameters:
    ///   - local: nil if the VM has no QEMU process.
    ///   - readiness: The check in the policy of the VM.
    package init(of name: VMName, _ local: LocalMachine?, readiness: MachinePolicy.Readiness?) {
        (self.name, self.local, self.readiness) = (name, local, readiness)
    }

    /// Runs the check of the policy.
    package func run(at now: Date) async -> ReadinessStatus {
        guard let local, await local.state == .running else { return ReadinessStatus(.notReady, "\(name) is not running.") }
        let guest = await local.guestInfo
        switch readiness {
        case nil: return ReadinessStatus(.ready, "\(name) is running.")
        case .agent:
            return guest.reportedAt == nil
                ? ReadinessStatus(.notReady, "The guest agent of \(name) has not responded.")
                : ReadinessStatus(.ready, "The guest agent of \(name) has responded.")
        case .delay(let seconds):
            // Only a VM that an older version started has no start time.
            return now.timeIntervalSince(guest.startedAt ?? .distantPast) < Double(seconds)
                ? ReadinessStatus(.notReady, "\(name) has been running for less than \(seconds) s.")
                : ReadinessStatus(.ready, "\(name) has been running for at least \(seconds) s.")
        case .port(let port, let address): return await check(port, at: address, of: local.machine.definition, guest: guest)
        }
    }

    /// Like ``run(at:)``, but the guest must respond. If its own check does not contact it, the criteria of a backup verification apply.
    package func runRequiringResponse(at now: Date) async -> ReadinessStatus {
        let status = await run(at: now)
        guard status.state == .ready, let local else { return status }
        switch readiness {
        case .agent, .port: return status
        case nil, .delay: break
        }
        let guest = await local.guestInfo
        if guest.reportedAt != nil { return ReadinessStatus(.ready, "The guest agent of \(name) has responded.") }
        let definition = local.machine.definition
        let ports = await VerifyBackupRequest.usualPorts.mapAtOnce { await check(UInt16($0), at: nil, of: definition, guest: guest) }
        return ports.values.first { $0.state == .ready }
            ?? ReadinessStatus(
                .notReady,
                "Neither the guest agent nor a common port of \(name) responds. If the guest boots, install qemu-guest-agent in it, or "
                    + "set ready=port:ADDRESS/PREFIX:PORT at the primary site.")
    }

    private func check(
        _ port: UInt16, at address: IPNetwork?, of definition: VMDefinition, guest: GuestInfo
    ) async -> ReadinessStatus {
        var probes: [GuestPortProbe] = []
        for adapter in definition.interfaces {
            guard let tap = definition.taps[adapter.name] else { continue }
            let reported = guest.interfaces.filter { $0.mac == adapter.mac }.flatMap(\.addresses)
            let known = reported + (adapter.addresses ?? []).filter { $0.length == 32 }
            for ip in (address.map { [$0] } ?? known).filter({ !$0.isSix }).prefix(Self.probeLimit) {
                let subnet = ip.length <= 30 ? ip.bounds.first : nil
                probes.append(GuestPortProbe(tap: tap, mac: adapter.mac.bytes, address: ip.bytes, subnet: subnet, port: port))
            }
        }
        var status = ReadinessStatus(
            .notReady,
            probes.isEmpty
                ? "No IPv4 address of \(name) is known. A guest without an agent needs ready=port:ADDRESS/PREFIX:\(port)."
                : "Port \(port) of \(name) does not respond.")
        for outcome in await probes.mapAtOnce({ probe in await Result { () async throws in try await probe.run() } }).values {
            switch outcome {
            case .success(.open): return ReadinessStatus(.ready, "Port \(port) of \(name) is open.")
            case .success(.closed): status.detail = "Port \(port) of \(name) is closed."
            case .success(.noResponse): break
            case .failure(let error): status.detail = "The check of port \(port) of \(name) failed: \(error)"
            }
        }
        return status
    }
}
