import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct LoadCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "load", abstract: "Show current and historical resource usage of nodes, VMs and volumes.",
        discussion: """
            Each node keeps its measurements for two months: five-minute averages for the last two days, and hourly averages before that. \
            Without a name, the command shows the current usage and forecasts when volumes or host memory will be full.

            EXAMPLES
              apus load
              apus load web1                   show the last 24 hours of a VM
              apus load csv1 --hours 1440      show two months of a volume
              apus load n1 --hours 6 --json
            """)
    @Argument(help: "The name of a VM, node or volume.") var name: String?
    @Option(help: "Show this many hours of history, up to 1440.", transform: Units.parser(of: .hours)) var hours = 24
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard (1...1_440).contains(hours) else { throw ValidationError("--hours must be from 1 to 1440.") }
    }

    /// What is shown without a name.
    private struct Present: Encodable {
        var nodes: [NodeLoad]
        var capacity: [CapacityWarning]
    }

    func run(asking client: NodeClient) async throws {
        guard let name else {
            let present = Present(nodes: try await client.call(Endpoints.loads), capacity: try await client.call(Endpoints.capacity))
            return try show(present) { Self.text(present) }
        }
        let history = try await client.call(Endpoints.loadHistory, try await subject(name, asking: client), UInt64(hours))
        try show(history) { Self.text(history) }
    }

    /// The identifier of a machine or volume; a node is called by its name.
    private func subject(_ name: String, asking client: NodeClient) async throws -> String {
        if let machine = try await client.machines().first(where: { $0.machine.name == (try? VMName(name)) }) {
            return machine.machine.definition.id.uuidString
        }
        if try await client.nodes().contains(where: { $0.name.rawValue == name }) { return name }
        for disk in try await client.disks() {
            if case .clusterSharedVolume(let id, name) = disk.content { return id.uuidString }
        }
        throw CommandFailure(message: "There is no VM, node or volume named \(name).")
    }

    private static func text(_ present: Present) -> String {
        var table = Table("NAME", "NODE", ">CPU", ">MEMORY", ">DISKS", ">NETWORK")
        for node in present.nodes {
            table.add(node.node.rawValue, nil, percent(node.cpu), Units.bytes(node.memoryUsedBytes), nil, nil)
            for machine in node.machines {
                table.add(
                    machine.name.rawValue, node.node.rawValue, percent(machine.cpu), nil,
                    Units.rate(machine.readBytesPerSecond + machine.writeBytesPerSecond),
                    Units.rate(machine.receivedBytesPerSecond + machine.sentBytesPerSecond))
            }
        }
        let full = present.capacity.map { warning in
            "\(warning.volume.map { "Volume \($0)" } ?? "Host memory") will be full around "
                + "\(warning.fullAt.formatted(.iso8601.year().month().day())) at the current growth rate."
        }
        return ([table.text(none: "No node reported its resource usage.")] + full).joined(separator: "\n")
    }

    /// Two dozen lines, whatever the time.
    private static let mostRows = 24

    static func text(_ history: LoadHistory) -> String {
        let count = history.curves.map(\.values.count).max() ?? 0
        let size = max(1, (count + mostRows - 1) / mostRows)
        let rows = stride(from: 0, to: count, by: size).map { start -> [String?] in
            let time = history.beginsAt.addingTimeInterval(Double(start * history.stepSeconds))
            return [Units.time(time)]
                + history.curves.map { curve in
                    let known = curve.values[start..<min(start + size, curve.values.count)].filter { $0 != LoadHistory.Curve.unknown }
                    return known.isEmpty ? nil : text(known.reduce(0, +) / Double(known.count), of: curve.figure)
                }
        }
        guard rows.contains(where: { $0.dropFirst().contains { $0 != nil } }) else { return "There are no measurements for this period." }
        let titles = history.curves.map { $0.figure == .room ? ">USED" : ">" + $0.figure.rawValue.uppercased() }
        return Table.text(["FROM"] + titles, rows)
    }

    private static func text(_ value: Double, of figure: LoadHistory.Figure) -> String {
        switch figure {
        case .cpu: percent(value)
        case .memory, .room: Units.bytes(UInt64(value))
        case .disks, .network: Units.rate(UInt64(value))
        }
    }
    private static func percent(_ part: Double) -> String { "\(Int((part * 100).rounded())) %" }
}
