import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import Testing

@testable import QEMU
@testable import VMProcess
@testable import VMRuntime

extension VMControllerTests {
    @Test("a netlink error prevents only the start of a filtered VM", arguments: [false, true])
    func netlinkError(isFiltered: Bool) async throws {
        try await withController { rig in
            let firewalls = VMFirewalls(environment: rig.controller.environment) { _, _, _ in throw NetfilterError(code: ENOBUFS) }
            var adapter = VMInterface(name: "net0", mac: try #require(MACAddress("52:54:00:12:34:56")), bridge: "br0")
            if isFiltered { adapter.inboundPolicy = .drop }
            let state = await rig.node.state
            var definition = try #require(state?.machines.values.first).machine.definition
            definition.interfaces = [adapter]
            var failure: String?
            do { try await firewalls.load(definition, newAdapters: ["net0"]) } catch { failure = "\(error)" }
            #expect(isFiltered ? failure?.contains("cannot load the firewall rules") == true : failure == nil, "\(failure ?? "no error")")
        }
    }
}
