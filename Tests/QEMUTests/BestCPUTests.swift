import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import QEMU

/// Goal: `cpu: best` gives a VM everything that all hosts share and that is safe to migrate, and nothing that a host lacks.
/// Method: QEMU's own CPU models stand in for hosts of several generations, in every pair.
@Suite("The best CPU on real CPU generations", .timeLimit(.minutes(2)))
struct BestCPUTests {
    private static let intel = [
        "Westmere-IBRS", "SandyBridge-IBRS", "IvyBridge-IBRS", "Haswell-IBRS", "Broadwell-IBRS", "Skylake-Server-v5",
        "Cascadelake-Server-v5", "Cooperlake-v2", "Icelake-Server-v6", "Snowridge-v4",
    ]
    private static let amd = ["Opteron_G5", "EPYC-v3", "EPYC-Rome-v2", "EPYC-Milan"]

    /// Two hosts, and the model that `best` selects for them.
    private static let expectedModels: [(String, String, String)] = [
        ("Icelake-Server-v6", "Icelake-Server-v6", "Icelake-Server-v4"), ("Icelake-Server-v6", "Cooperlake-v2", "Cascadelake-Server-v3"),
        ("Skylake-Server-v5", "Haswell-IBRS", "Haswell-v2"), ("EPYC-Milan", "EPYC-Milan", "EPYC-Milan-v1"),
        ("EPYC-Milan", "EPYC-v3", "EPYC-v1"), ("EPYC-Milan", "Icelake-Server-v6", "x86-64-v3"),
    ]

    /// Shared features that `best` leaves out on purpose (decision 0041).
    private static let excluded: Set<String> = [
        "hle", "rtm", "mpx", "la57", "vmx", "svm", "npt", "nrip-save", "svme-addr-chk", "topoext", "perfctr-core", "osvw", "monitor", "xop",
        "fma4", "tbm", "mmxext", "fxsr-opt", "core-capability", "split-lock-detect", "vme", "x2apic", "ss",
    ]

    @Test func everyPairOfGenerations() async throws {
        let bed = try await TestBed()
        try await bed.withMachine { process in
            let monitor = try TestMonitor(process.folder.controlSocket)
            func features(_ model: String, adding added: [String] = []) throws -> Set<String> {
                let request: [String: Any] = ["name": model, "props": Dictionary(uniqueKeysWithValues: added.map { ($0, true) })]
                let reply = try monitor.execute("query-cpu-model-expansion", ["type": "static", "model": request]) as? [String: Any]
                let properties = try #require((reply?["model"] as? [String: Any])?["props"])
                let data = try JSONSerialization.data(withJSONObject: properties)
                return Set(try JSONDecoder().decode([String: Flag].self, from: data).filter(\.value.isOn).keys)
            }
            let definitions = try #require(try monitor.execute("query-cpu-definitions") as? [[String: Any]])
            let known = Set(definitions.compactMap { $0["name"] as? String })
            var required: [String: Set<String>] = [:]
            for generation in CPUGeneration.all where known.contains(generation.model) {
                let included = try features(generation.model)
                #expect(ProcessorLevel(features: included) == generation.level, "\(generation.model)")
                required[generation.model] = included.filter { !$0.hasPrefix("vmx-") }
            }
            var hosts: [String: NodeFacts] = [:]
            for model in Self.intel + Self.amd {
                let offered = try features(model)
                let models = required.filter { offered.isSuperset(of: $0.value) }.keys.sorted()
                hosts[model] = NodeFacts.sample(
                    "n1", machineTypes: [], cpuModels: models, totalMiB: 0, freeMiB: 0, cpuFeatures: offered.sorted(),
                    cpuVendor: Self.intel.contains(model) ? "GenuineIntel" : "AuthenticAMD")
            }
            for (first, one) in hosts {
                for (second, other) in hosts where first <= second {
                    let best = CommonProcessor(of: [one, other])
                    let shared = Set(one.cpuFeatures ?? []).intersection(other.cpuFeatures ?? [])
                    let chosen = best.level.features + best.features
                    #expect(shared.isSuperset(of: chosen), "\(first), \(second)")
                    let isGeneric = ProcessorLevel(cpuModel: best.model) != nil
                    #expect(!isGeneric || one.cpuVendor != other.cpuVendor, "\(first), \(second)")
                    // QEMU drops a feature whose prerequisite is missing.
                    let guest = try features(isGeneric ? "qemu64" : best.model, adding: isGeneric ? chosen : best.features)
                    #expect(guest.isSuperset(of: chosen), "\(first), \(second)")
                    var missing = shared.subtracting(guest).subtracting(Self.excluded).filter { !$0.hasPrefix("vmx-") }
                    // Piledriver has XSAVE without any extension, which QEMU cannot add to an older model.
                    if !shared.contains("xsaveopt"), best.level == .v2 { missing.subtract(["xsave", "avx", "f16c", "fma"]) }
                    #expect(missing.isEmpty, "\(first), \(second)")
                }
            }
            let modern = CommonProcessor(of: [hosts["Cascadelake-Server-v5"], hosts["Icelake-Server-v6"]])
            #expect(modern.level == .v4)
            #expect(Set(modern.features).isSuperset(of: ["smep", "smap", "rdrand", "arch-capabilities", "rdctl-no", "mds-no", "pdpe1gb"]))
            #expect(CommonProcessor(of: [hosts["Icelake-Server-v6"], hosts["EPYC-Milan"]]).level == .v3)
            for (first, second, model) in Self.expectedModels {
                #expect(CommonProcessor(of: [hosts[first], hosts[second]]).model == model)
            }
        }
    }

    @Test("The AMX leaves raise the highest CPUID leaf of a running QEMU", arguments: [false, true])
    func amxLeaves(isEnabled: Bool) async throws {
        let bed = try await TestBed()
        var definition = Sample.definition(disks: 0)
        definition.cpuFeatures = isEnabled ? [CPUFeatureCatalog.amxLeaves] : nil
        try await bed.withMachine(definition) { process in
            let monitor = try TestMonitor(process.folder.controlSocket)
            let level = try monitor.execute("qom-get", ["path": "/machine/unattached/device[0]", "property": "level"]) as? Int
            let expected = isEnabled ? 0x20 : 0xB
            #expect(level == expected)
        }
    }

    private struct Flag: Decodable {
        var isOn: Bool
        init(from decoder: any Decoder) throws { isOn = (try? decoder.singleValueContainer().decode(Bool.self)) ?? false }
    }
}
