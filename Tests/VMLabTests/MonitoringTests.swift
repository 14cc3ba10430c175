import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import Testing

@testable import ClusterTesting

/// How busy a real machine is, as its owner tells the console and Prometheus.
extension MachineTests {
    @Test("the load history of a VM has its memory usage on every node", .timeLimit(.minutes(10)))
    func memoryHistory() async throws {
        try await MachinesTrait.get().withLinuxVM(number: 6) { machine in
            try await machine.bring(to: ClusterStage.n2)
            let definition = try await machine.client(ClusterStage.n2).machine(machine.name).machine.definition
            let plausible: ClosedRange<Double> = 1_048_576...Double(definition.memoryMiB << 20) * 1.01
            for node in ClusterStage.nodes {
                var values: [Double] = []
                // A value appears when its interval of five minutes has ended.
                try await requireEventually(within: 360, every: 2_000, "\(node): \(values)") {
                    let history = try await machine.client(node).call(Endpoints.loadHistory, definition.id.uuidString, UInt64(1))
                    values = history.curves.first { $0.figure == .memory }?.values ?? []
                    return values.contains { plausible.contains($0) }
                }
                #expect(values.count == 12)
            }
        }
    }

    @Test("its owner tells what a machine uses; the coordinator alone tells of the cluster", .timeLimit(.minutes(3)))
    func monitoring() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        // Its guest writes to its disk all the time.
        var load: NodeLoad?
        try await expectEventually(within: 30, "\(String(describing: load))") {
            load = try? await machine.client(ClusterStage.n2).call(Endpoints.load)
            guard let web = load?.machines.first(where: { $0.name == machine.name }) else { return false }
            return web.cpu > 0 && web.writeBytesPerSecond > 0
        }
        // It measures every other second, and may have had the machine then.
        try await expectEventually(within: 10) {
            try await machine.client(ClusterStage.n1).call(Endpoints.load).machines.contains { $0.name == machine.name } == false
        }

        var pages: [NodeName: String] = [:]
        try await expectEventually(within: 30, "\(pages)") {
            for node in ClusterStage.nodes { pages[node] = try await machine.client(node).call(Endpoints.metrics).text }
            // The volume's room is read in the background.
            return pages.values.contains { $0.contains("apus_disk_free_bytes{") }
        }
        func tellers(of start: String) -> [NodeName] {
            pages.filter { $0.value.contains("\n\(start)") }.keys.sorted()
        }
        let name = "machine=\"\(machine.name)\""
        #expect(tellers(of: "apus_machine_state{\(name),owner=\"n2\",state=\"running\"} 1") == [ClusterStage.n2])
        for figure in ["cpu_seconds", "disk_written_bytes", "network_receive_bytes"] {
            #expect(tellers(of: "apus_machine_\(figure)_total{\(name)} ") == [ClusterStage.n2], "\(figure)")
        }
        #expect(tellers(of: "apus_cluster_open{") == ClusterStage.nodes)
        for figure in [
            "apus_cluster_votes_present{", "apus_node_up{node=\"n2\"} 1", "apus_machine_should_run{\(name)} 1", "apus_disk_size_bytes{",
        ] {
            #expect(tellers(of: figure).count == 1, "\(figure)")
        }
    }
}
