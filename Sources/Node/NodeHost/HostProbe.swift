import ClusterModel
import Executors
import QEMU

/// Tracks whether this host has the files and facilities that the VMs of the cluster need.
package actor HostProbe {
    private struct FileCheck {
        var files: Set<String>
        var missing: Task<[String], Never>
        var deadline = ContinuousClock.now + .milliseconds(200)
    }
    private struct Trial {
        var fault: NodeFault?
        var next: ContinuousClock.Instant
    }

    private static let trialInterval = Duration.seconds(300)
    private static let retryInterval = Duration.seconds(10)

    private let check: FacilityCheck
    private var fileCheck: FileCheck?
    private var needed: Set<HostFacility> = []
    private var trials: [HostFacility: Trial] = [:]

    package init(host: HostCapabilities, runtime: String) { check = FacilityCheck(user: host.machineUser, runtime: runtime) }

    /// Runs the trials until it is canceled. The first ones wait a minute, because a node that has just started has VMs to start.
    package func run() async {
        var (revision, firstTrial) = (check.qemuRevision, ContinuousClock.now + .seconds(60))
        while await pause(about: .seconds(5)) {
            if let current = check.qemuRevision, current != revision {
                (revision, firstTrial) = (current, .now)
                for facility in trials.keys { trials[facility]?.next = .now }
            }
            trials = trials.filter { needed.contains($0.key) }
            for facility in needed where ContinuousClock.now >= trials[facility]?.next ?? firstTrial {
                let fault = await check.trial(of: facility)
                trials[facility] = Trial(fault: fault, next: .now + (fault == nil ? Self.trialInterval : Self.retryInterval))
            }
        }
    }

    /// The faults of the facilities, by their raw values; nil if there are none.
    package func faults(of facilities: Set<HostFacility>) -> [String: NodeFault]? {
        needed = facilities
        let faults = facilities.compactMap { facility in
            (check.fault(of: facility) ?? trials[facility]?.fault).map { (facility.rawValue, $0) }
        }
        return faults.isEmpty ? nil : Dictionary(uniqueKeysWithValues: faults)
    }

    /// The files that QEMU cannot read, sorted.
    ///
    /// A kernel can be on a network share that hangs, so only one check runs at a time, and its result is unknown while it is late.
    package func missingFiles(among files: Set<String>) async -> [String]? {
        guard !files.isEmpty else { return [] }
        let running = fileCheck ?? FileCheck(files: files, missing: Task { await self.findMissing(files) })
        fileCheck = running
        guard running.files == files, ContinuousClock.now < running.deadline else { return nil }
        return await running.missing.value(until: running.deadline)
    }

    private func findMissing(_ files: Set<String>) async -> [String] {
        defer { fileCheck = nil }
        return await check.unreadable(among: files.sorted())
    }
}
