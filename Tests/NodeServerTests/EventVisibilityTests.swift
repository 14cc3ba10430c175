import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

@Suite("Who sees the changes in an event")
struct EventVisibilityTests {
    private func event(_ code: EventCode, _ fields: [String: String]) -> ClusterEvent {
        ClusterEvent(
            id: 1, time: WallTime(milliseconds: 1), node: nil, machine: fields["vm"].map(VMName.init(unchecked:)), user: nil,
            severity: .information, code: code, fields: fields)
    }

    private func text(_ event: ClusterEvent?) throws -> String { String(decoding: try JSONEncoder().encode(event), as: UTF8.self) }

    @Test("Only administrators see the changes of sign-in settings")
    func roles() throws {
        let changed = event(.directorySet, ["servers": "ldaps://dc1", "new.bindDN": "cn=apus"])
        #expect(try text(changed.visible(to: .administrator)).contains("cn=apus"))
        #expect(try !text(ClusterChanges(events: [changed]).visible(to: .operator).events?.first).contains("cn=apus"))
    }

    @Test("A user with a tag limit sees no change that names a hidden VM")
    func tags() throws {
        var (state, definition) = (ClusterState(), VMDefinition.sample("web"))
        definition.tags = [try MachineTag("shop")]
        let owner = try #require(NodeID(rawValue: 1))
        for vm in [definition, .sample("payroll")] {
            state.machines[vm.name] = ClusterMachine(machine: .sample(vm), owner: owner, epoch: 1, desired: .stopped)
        }
        let changed = event(.vmPolicyChanged, ["vm": "web", "added.startAfter": "payroll", "old.priority": "low", "new.priority": "high"])
        let seen = changed.narrowed(to: MachineSight(tags: definition.tags ?? [], of: state))
        #expect(seen?.changes == [SettingChange("priority", old: "low", new: "high")])
        #expect(try !text(seen).contains("payroll"))
    }
}
