import ClusterModel
import Lab

extension Bench {
    /// Migrates the same guest with each adapter model, and compares the switchover with that of virtio.
    func adapterLoss(_ benchmark: Benchmark) async throws -> [Row] {
        let side = ApusSide(lab: apus.lab, guest: try await LabGuest.build(apus.lab.tools, drivers: .all), command: apus.command)
        var results: [AdapterModel: [Traffic.Summary]] = [:]
        // The models alternate, so other load on the host affects all of them.
        for run in 1...runs {
            for model in AdapterModel.allCases {
                let traffic = try await side.trial(of: GuestShape(memoryMiB: 256, dirty: nil, adapterModel: model)).traffic
                results[model, default: []].append(traffic)
                progress("\(benchmark.rawValue) \(run)/\(runs)  \(model.rawValue): \(shortNumber(traffic.lostDatagrams)) datagrams lost")
            }
        }
        var rows: [Row] = []
        let virtio = results[.virtio, default: []]
        for model in AdapterModel.allCases where model != .virtio {
            let (name, ours) = ("\(benchmark.rawValue)-\(model.rawValue)", results[model, default: []])
            rows.append(
                try Row(
                    name + "-lost", unit: "datagrams", ours: ours.map(\.lostDatagrams), peer: "virtio", peers: virtio.map(\.lostDatagrams),
                    goal: .everyRunZero))
            rows.append(try Row(name + "-gap", unit: "ms", ours: ours.map(\.tcpGap), peer: "virtio", peers: virtio.map(\.tcpGap)))
        }
        return rows
    }
}
