import ClusterModel
import Foundation
import Testing
import VMDefinitions

@Suite("The maximums for hot-add")
struct HotAddSettingsTests {
    @Test("Settings work in any order and spelling, and a wrong value names its field")
    func settings() throws {
        let cases: [String: String] = [
            "memory=8G vnc=yes max-memory=16gib": "16384 4", "vcpus=6 MAXVCPUS=8": "4096 8", "maxMemory=None maxVcpus=none": "0 0",
            "memory=8G": "maxMemory", "maxMemory=5T": "maxMemory", "maxMemory=much": "maxMemory", "vcpus=5": "maxVcpus",
            "maxVcpus=241": "maxVcpus", "maxVcpus=-1": "maxVcpus", "maxVcpus=2.5": "maxVcpus",
        ]
        let original = try VMDefinitionFile.parse("{name: a, memory: 1G, maxMemory: 4G, maxVcpus: 4}", fileName: "a.yaml", newID: UUID())
        for (settings, expected) in cases {
            do {
                let definition = try original.setting(settings)
                try DefinitionRules.check(definition)
                #expect("\(definition.maxMemoryMiB ?? 0) \(definition.maxVCPUs ?? 0)" == expected, "\(settings)")
            } catch let error as DefinitionErrors { #expect(error.problems.map(\.field).joined() == expected, "\(settings)") }
        }
    }
}
