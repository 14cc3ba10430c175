import ClusterModel
import Foundation
import MachineRules
import QEMU
import Watchdog

@testable import Heartbeat

/// One host of a ``ServiceStorm``: its node service, its heartbeat process and its faults.
final class StormNode {
    enum Fault: Hashable, Sendable {
        case powerLoss, partition, sanLoss, serviceCrash, serviceHang, qemuCrash
        /// The host freezes in the middle of its work, after this many calls of its service.
        case freeze(afterCalls: Int)
        /// The guests crash, and the host freezes after it has launched the next QEMU.
        case freezeAtLaunch
        /// Every start of a VM fails, although the node reports no problem.
        case startFailure
        /// An administrator fences the node if it is lost.
        case fenceRequest

        /// Whether the guests of the node must keep running.
        var isHarmless: Bool { [.partition, .serviceCrash, .serviceHang, .startFailure].contains(self) }
    }

    let node: TestNode
    private(set) var service: StormService?
    private let site: SharedSite
    let directory: String
    private var lease = HeartbeatLease()
    private var publishedLease: Bool?
    private var guestGuard = GuestGuard()

    init(_ node: TestNode, site: SharedSite, directory: String) { (self.node, self.site, self.directory) = (node, site, directory) }

    private var host: StormSite.Host { site.current[node.id] }
    private var files: HeartbeatDirectory { HeartbeatDirectory(runtime: directory + "/run") }
    private func change(_ body: (inout StormSite.Host) -> Void) { site.update { body(&$0[node.id]) } }

    func step() async throws {
        guard host.isAwake else { return }
        try guardGuests()
        if host.service == .running { await service?.step() }
        change { $0.areGuestsSuspended = files.areGuestsSuspended }
    }

    /// Applies the rules of `apus-heartbeat`, and publishes the result in the real files.
    private func guardGuests() throws {
        let site = site.current
        if host.canWrite { lease.renew(on: volume, sentAt: site.clock.now) }
        let hasLease = lease.end(on: [volume]).map { site.clock.now < $0 } ?? false
        // The service compares the file with the real clock, so a valid lease must outlast the test.
        if hasLease != publishedLease { try files.guestLease.renew(until: hasLease ? BootClock.now + .seconds(86_400) : nil) }
        publishedLease = hasLease
        let isActive = host.service == .running && service?.followsQuorum == true
        let action = guestGuard.step(
            hasLease: hasLease, service: isActive ? .active(hasQuorum: site.hasQuorum(node.id)) : .inactive,
            isFenced: host.reachesSAN && !host.isRegistered, isQuorate: site.isInRing(node.id), at: site.clock.now)
        if action == .suspend, !files.areGuestsSuspended, site.defect != .noGuardWithoutService { try files.suspendGuests() }
        if action == .resume, files.areGuestsSuspended { try files.resumeGuests() }
    }

    func inject(_ fault: Fault) async throws {
        let isServing = host.isAwake && host.service == .running
        switch fault {
        case .powerLoss: try await powerOff()
        case .partition: change { $0.isPartitioned = true }
        case .sanLoss: change { $0.reachesSAN = false }
        case .startFailure: change { $0.failsToStart = true }
        case .serviceCrash: if host.isAwake { await stopService() }
        case .serviceHang: if isServing { change { $0.service = .hung } }
        case .qemuCrash: if host.isAwake { try await killGuests() }
        case .freeze(let calls): change { if isServing { $0.callsUntilFreeze = calls } else { $0.isFrozen = true } }
        case .freezeAtLaunch:
            change { $0.freezesAtLaunch = true }
            try await inject(.qemuCrash)
        case .fenceRequest: site.update { if let leader = $0.leader { _ = $0.submit(.requestFence(node: node.id), by: leader) } }
        }
    }

    /// Removes all faults, and starts the service if it is down.
    func repair() async throws {
        change { ($0.isOn, $0.isPartitioned, $0.reachesSAN, $0.failsToStart, $0.service) = (true, false, true, false, .running) }
        if service == nil { service = try StormService(node, site: site, directory: directory) }
        thaw()
        _ = await service?.finishRounds()
    }

    private func thaw() {
        let calls = site.update { site in
            (site[node.id].isFrozen, site[node.id].callsUntilFreeze, site[node.id].freezesAtLaunch) = (false, nil, false)
            defer { site[node.id].frozenCalls = [] }
            return site[node.id].frozenCalls
        }
        for call in calls { call.resume() }
    }

    private func stopService() async {
        change { $0.service = .down }
        thaw()
        await service?.stop()
        service = nil
    }

    private func killGuests() async throws {
        for guest in site.current.guests where guest.node == node.id { try await guest.qemu.process.kill() }
    }

    private func powerOff() async throws {
        guard host.isOn else { return }
        change { ($0.isOn, $0.isRegistered, $0.isServed) = (false, false, false) }
        await stopService()
        try await killGuests()
        (lease, publishedLease, guestGuard) = (HeartbeatLease(), nil, GuestGuard())
        try FileManager.default.removeItem(atPath: files.runtime)
    }
}
