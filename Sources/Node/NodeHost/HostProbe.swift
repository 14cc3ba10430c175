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

    private let check: FacilityCheck
    private var fileCheck: FileCheck?
    private var needed: Set<HostFacility> = []
    private var trials = TrialSchedule()

    package init(host: HostCapabilities, runtime: String) { check = FacilityCheck(user: host.machineUser, runtime: runtime) }

    /// Runs the trials until it is canceled.
    package func run() async {
        trials.start(revision: check.qemuRevision, at: .now)
        for await _ in ticks(every: .seconds(5)) {
            for facility in trials.due(among: needed, revision: check.qemuRevision, at: .now) {
                let fault = await check.trial(of: facility)
                trials.record(fault, of: facility, at: .now)
            }
        }
    }

    /// The faults of the facilities, by their raw values; nil if there are none.
    package func faults(of facilities: Set<HostFacility>) -> [String: NodeFault]? {
        needed = facilities
        let faults = facilities.compactMap { facility in
            (check.fault(of: facility) ?? trials.fault(of: facility)).map { (facility.rawValue, $0) }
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
