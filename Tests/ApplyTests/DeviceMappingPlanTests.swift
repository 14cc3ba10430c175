import ApplyRules
import ClusterModel
import Testing

@Suite("Plans for device mappings")
struct DeviceMappingPlanTests {
    private static let vm = "--- {name: ml, memory: 1G, pciDevices: [gpu]}\n"
    private static let gpu = mapping("gpu", "n1:0000:01:00")

    private static func mapping(_ name: String, _ devices: String..., fields: String = "") -> String {
        "--- {kind: device-mapping, name: \(name), devices: \(devices), \(fields)}\n"
    }

    @Test("A mapping is created before its VMs, and is deleted after they have released it")
    func order() throws {
        var cluster = try ModelCluster()
        #expect(try cluster.apply(Self.vm + Self.gpu) == ["Create device mapping gpu", "Create VM ml"])
        let removal = "--- {kind: device-mapping, name: gpu, state: absent}\n"
        #expect(cluster.problems(removal).joined().contains("ml uses it"))
        #expect(try cluster.apply(removal + "--- {name: ml, memory: 1G}") == ["Update VM ml", "Delete device mapping gpu"])
    }

    @Test("Files without mappings prune none")
    func pruning() throws {
        var cluster = try ModelCluster(Self.gpu + Self.mapping("old", "n1:1-2") + Self.vm)
        let plan = try cluster.plan("name: ml", .init(prune: .all))
        #expect(plan.steps.isEmpty && plan.notices == ["Device mappings are not pruned, because the files describe none."])
        #expect(try cluster.apply("name: ml\n" + Self.gpu, .init(prune: .all)) == ["Delete device mapping old"])
    }

    @Test("A mapping releases a device before another one takes it")
    func movedDevice() throws {
        var cluster = try ModelCluster(Self.gpu)
        let taker = Self.mapping("audio", "n1:0000:01:00.1")
        #expect(cluster.problems(taker).joined().contains("gpu already has one of these devices"))
        let steps = try cluster.apply(taker + Self.mapping("gpu", "n1:0000:01:00.0"))
        #expect(steps == ["Update device mapping gpu", "Create device mapping audio"])
    }

    @Test("A change keeps the recorded identities and the power fencing")
    func recordedFacts() throws {
        var cluster = try ModelCluster(Self.mapping("nvme", "n1:0000:03:00.0"))
        let steps = try cluster.plan(Self.mapping("nvme", "n2:0000:03:00.0", "n1:0000:03:00.0")).steps
        let new = try #require(steps.first?.action.change(of: DeviceMapping.self)).new
        #expect(new.needsPowerFencing == true && new.entries.map { $0.identity != nil } == [true, false])
        let unfenced = Self.mapping("nvme", "n1:0000:03:00.0", fields: "powerFencing: false")
        #expect(cluster.problems(unfenced).joined().contains("always needs power fencing"))

        try cluster.apply(Self.mapping("gpu", "n1:0000:01:00", fields: "powerFencing: true"))
        #expect(try cluster.apply(Self.gpu) == [])
        #expect(try cluster.apply(Self.mapping("gpu", "n1:0000:01:00", fields: "powerFencing: false")) == ["Update device mapping gpu"])
    }

    @Test(
        "An invalid document is rejected with its cause",
        arguments: [
            (mapping("a", "0000:01:00.0"), "Use NODE:ADDRESS"), (mapping("a", "n1:01:00.0"), "Use NODE:ADDRESS"),
            (mapping("a"), "List at least one device"), (mapping("a", "n2:1-2", "n2:0000:02:00"), "not a valid USB address"),
            (mapping("a", "n2:1-2", "n2:1-2"), "twice"), ("{name: a, memory: 1G, pciDevices: [nope]}", "no PCI device mapping nope"),
            ("{name: a, memory: 1G, usbDevices: [gpu]}", "no USB device mapping gpu"),
            ("{name: a, memory: 1G, usbDevices: [a, a, a, a]}", "limit of 3"),
            ("{name: a, memory: 1G, pciDevices: gpu, machine: pc-i440fx-7.2}", "requires Q35"),
            ("{name: a, memory: 1G, pciDevices: gpu, minMemory: 512M}", "cannot be combined with minMemory"),
        ])
    func invalid(document: String, cause: String) throws {
        let problems = try ModelCluster(Self.gpu).problems(document)
        #expect(problems.count == 1 && problems[0].contains(cause), "\(problems)")
    }

    @Test("A mapping with 16 devices on each of 32 nodes survives an export")
    func large() throws {
        let devices = (1...32).flatMap { node in (10..<26).map { "n\(node):0000:\($0):00" } }
        var cluster = try ModelCluster("{kind: device-mapping, name: gpu, devices: \(devices)}")
        #expect(cluster.inventory[DeviceMapping.self].map(\.entries.count) == [512])
        #expect(try cluster.apply(cluster.export) == [])
    }
}
