import ClusterModel
import Lab

extension Bench {
    /// Migrates the same guest with each adapter model, and compares the longest TCP gap with that of virtio.
    func adapterGap(_ benchmark: Benchmark) async throws -> [Row] {
        let side = ApusSide(lab: apus.lab, guest: try await LabGuest.build(apus.lab.tools, drivers: .all), command: apus.command)
        var gaps: [AdapterModel: [Double]] = [:]
        // The models alternate, so other load on the host affects all of them.
        for run in 1...runs {
            for model in AdapterModel.allCases {
                let guest = GuestShape(memoryMiB: 256, dirty: nil, adapterModel: model)
                let gap = try await side.withGuest(guest) { try await side.trial(of: guest, Route()).traffic.tcpGap }
                gaps[model, default: []].append(gap)
                progress("\(benchmark.rawValue) \(run)/\(runs)  \(model.rawValue): gap \(shortNumber(gap)) ms")
            }
        }
        return try AdapterModel.allCases.filter { $0 != .virtio }.map { model in
            try Row(
                "\(benchmark.rawValue)-\(model.rawValue)-gap", unit: "ms", ours: gaps[model, default: []], peer: "virtio",
                peers: gaps[.virtio, default: []])
        }
    }
}
