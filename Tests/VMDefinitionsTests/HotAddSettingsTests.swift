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
            var (definition, result) = (original, "")
            do throws(DefinitionErrors) {
                for setting in settings.components(separatedBy: " ") {
                    let parts = setting.components(separatedBy: "=")
                    definition = try VMDefinitionFile.change(definition, parts[0], to: parts[1]) ?? definition
                }
                try DefinitionRules.check(definition)
                result = "\(definition.maxMemoryMiB ?? 0) \(definition.maxVCPUs ?? 0)"
            } catch { result = error.problems.map(\.field).joined() }
            #expect(result == expected, "\(settings)")
        }
    }
}
