public import ClusterModel
import Foundation

/// Why nothing could be learned about this node's QEMU.
public enum QEMUFactsError: Error, Hashable, Sendable, CustomStringConvertible {
    case notStarted(program: String, reason: String)
    case noProbeFile(reason: String)
    /// It ran but did not say what was asked; its words.
    case noAnswer(program: String, words: String)
    case cache(path: String, reason: String)

    public var description: String {
        switch self {
        case .notStarted(let program, let reason):
            "\(program) cannot be run: \(reason). Install the Debian package qemu-system-x86."
        case .noProbeFile(let reason): "The test guest for the acceleration check cannot be written: \(reason)"
        case .noAnswer(let program, let words):
            "\(program) did not report its capabilities within 60 s." + (words.isEmpty ? "" : " Last output: \(words)")
        case .cache(let path, let reason): "\(path) cannot be written: \(reason)"
        }
    }
}

/// What this node's QEMU offers to machines.
public struct QEMUFacts: Hashable, Sendable, Codable {
    /// For instance `7.2.22`.
    public var version: String
    public var acceleration: Acceleration
    /// Why this acceleration: a sentence.
    public var evidence: String
    /// Versioned types of the two boards that definitions may name, sorted.
    public var machineTypes: [String]
    /// Models that a guest gets complete with this acceleration, and that can move; sorted.
    public var cpuModels: [String]
    /// What a guest's processor can have with this acceleration, as QEMU calls it; sorted.
    public var cpuFeatures: [String]
    /// Those of ``machineTypes`` that a later version of QEMU does not have any more.
    public var deprecatedMachineTypes: [String]
    /// What a network adapter can do only where the host's kernel helps. A guest that uses it cannot move to an older kernel, so it is off.
    public var kernelNetworkFeatures: [String]

    /// Queries QEMU for what it offers with one accelerator.
    static func query(
        program: String, user: MachineUser?, acceleration: Acceleration, evidence: String
    ) async throws(QEMUFactsError) -> QEMUFacts {
        let answers = try await ask(program: program, user: user, acceleration: acceleration)
        return QEMUFacts(
            version: answers.version, acceleration: acceleration, evidence: evidence, machineTypes: answers.machineTypes,
            cpuModels: answers.cpuModels + answers.levels, cpuFeatures: CPUFeatureCatalog.offered(withQEMUFeatures: answers.cpuFeatures),
            deprecatedMachineTypes: answers.deprecatedMachineTypes, kernelNetworkFeatures: answers.kernelNetworkFeatures)
    }

    /// A QEMU without a machine that answers on its standard output (QEMU QMP reference, `query-machines`, `query-cpu-definitions`).
    private static func ask(
        program: String, user: MachineUser?, acceleration: Acceleration
    ) async throws(QEMUFactsError) -> QEMUAnswers {
        // `max` has all that there is.
        let commands = [
            #"{"execute":"qmp_capabilities"}"#, #"{"execute":"query-machines","id":"query-machines"}"#,
            #"{"execute":"query-cpu-definitions","id":"query-cpu-definitions"}"#,
            #"{"execute":"query-cpu-model-expansion","arguments":{"type":"full","model":{"name":"max"}},"id":"max"}"#,
            #"{"execute":"device-list-properties","arguments":{"typename":"virtio-net-pci"},"id":"virtio-net"}"#, #"{"execute":"quit"}"#,
        ]
        let run = try await QEMURun.run(
            program,
            ["-nodefaults", "-no-user-config", "-display", "none", "-machine", "none", "-accel", acceleration.rawValue, "-qmp", "stdio"],
            input: commands.joined(separator: "\n") + "\n", user: user, deadline: .seconds(60))
        guard let answers = QEMUAnswers(lines: run.output) else {
            throw .noAnswer(program: program, words: lastWords(in: run.errors, program: program))
        }
        return answers
    }
}

/// What QEMU said about itself, line by line.
struct QEMUAnswers: Hashable {
    private(set) var version = ""
    private(set) var machineTypes: [String] = []
    private(set) var cpuModels: [String] = []
    private(set) var cpuFeatures: [String] = []
    private(set) var deprecatedMachineTypes: [String] = []
    private(set) var kernelNetworkFeatures: [String] = []

    /// Levels beyond those that are a model of QEMU's own.
    var levels: [String] {
        guard let best = ProcessorLevel(features: cpuFeatures) else { return [] }
        return ProcessorLevel.allCases.filter { $0 > .v2 && $0 <= best }.map(\.name)
    }

    private static let kernelFeatures = [
        "host_uso", "guest_uso4", "guest_uso6", "host_tunnel", "host_tunnel_csum", "guest_tunnel", "guest_tunnel_csum",
    ]

    /// - Returns: nil unless greeting and the answers about machines and processors are there.
    init?(lines: String) {
        let decoder = JSONDecoder()
        for line in lines.split(whereSeparator: \.isNewline) {
            // Events and answers to the other commands have other members and decode as neither.
            let data = Data(line.utf8)
            if let greeting = try? decoder.decode(Greeting.self, from: data) {
                let number = greeting.content.version.qemu
                version = "\(number.major).\(number.minor).\(number.micro)"
            } else if let answer = try? decoder.decode(Machines.self, from: data), answer.id == "query-machines" {
                deprecatedMachineTypes = answer.return.filter { $0.deprecated == true }.map(\.name).filter(Self.isVersioned).sorted()
                machineTypes = answer.return.map(\.name).filter(Self.isVersioned)
                    .sorted { $0.compare($1, options: .numeric) == .orderedAscending }
            } else if let answer = try? decoder.decode(Processors.self, from: data), answer.id == "query-cpu-definitions" {
                // `host`, `max` and `base` mean something else on every host.
                cpuModels = answer.return.filter { $0.unavailableFeatures == [] && !["host", "max", "base"].contains($0.name) }
                    .map(\.name).sorted()
            } else if let answer = try? decoder.decode(Expansion.self, from: data), answer.id == "max" {
                cpuFeatures = answer.return.model.props.filter(\.value.isOn).map(\.key).sorted()
            } else if let answer = try? decoder.decode(Properties.self, from: data), answer.id == "virtio-net" {
                kernelNetworkFeatures = Self.kernelFeatures.filter { name in answer.return.contains { $0.name == name } }
            }
        }
        if version.isEmpty || machineTypes.isEmpty || cpuModels.isEmpty { return nil }
    }

    private static func isVersioned(_ type: String) -> Bool {
        ["pc-q35-", "pc-i440fx-"].contains { type.hasPrefix($0) && type.dropFirst($0.count).first?.isNumber == true }
    }

    private struct Greeting: Decodable {
        struct Content: Decodable { var version: Version }
        struct Version: Decodable { var qemu: Number }
        struct Number: Decodable {
            var major: Int
            var minor: Int
            var micro: Int
        }
        // The greeting's only member is called QMP (qmp-spec.txt, section 2.2).
        var content: Content
        enum CodingKeys: String, CodingKey { case content = "QMP" }
    }
    private struct Machines: Decodable {
        struct Machine: Decodable {
            var name: String
            var deprecated: Bool?
        }
        var id: String
        var `return`: [Machine]
    }
    private struct Expansion: Decodable {
        struct Content: Decodable { var model: Model }
        struct Model: Decodable { var props: [String: Switch] }
        /// Most properties are switches; the others do not matter here.
        struct Switch: Decodable {
            var isOn: Bool
            init(from decoder: any Decoder) throws { isOn = (try? decoder.singleValueContainer().decode(Bool.self)) ?? false }
        }
        var id: String
        var `return`: Content
    }
    private struct Properties: Decodable {
        struct Property: Decodable { var name: String }
        var id: String
        var `return`: [Property]
    }
    private struct Processors: Decodable {
        struct Processor: Decodable {
            var name: String
            var unavailableFeatures: [String]?
            enum CodingKeys: String, CodingKey {
                case name
                case unavailableFeatures = "unavailable-features"
            }
        }
        var id: String
        var `return`: [Processor]
    }
}
