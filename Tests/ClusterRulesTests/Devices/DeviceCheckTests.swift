import ClusterModel
import ClusterRules
import SeededRandom
import Testing

@Suite("Checks of host devices")
struct DeviceCheckTests {
    private static let node = NodeName(unchecked: "n1")

    private static func pci(_ address: String, _ classCode: UInt32 = 0x03_0200, group: Int?, uses: [String] = []) -> HostDevice {
        HostDevice(
            kind: .pci, address: "0000:" + address, identity: DeviceIdentity(vendor: 0x10de, product: 0x22, classCode: classCode),
            iommuGroup: group, hostUses: uses)
    }

    private static func usb(_ port: String, _ classCode: UInt32 = 0x08_0000, serial: String? = nil, uses: [String] = []) -> HostDevice {
        HostDevice(
            kind: .usb, address: port, identity: DeviceIdentity(vendor: 1, product: 2, classCode: classCode), serial: serial, hostUses: uses
        )
    }

    private static let devices = [
        pci("00:01.0", 0x06_0400, group: 1), pci("01:00.0", group: 1), pci("01:00.1", 0x04_0300, group: 1),
        pci("02:00.0", group: 2), pci("02:00.1", 0x0c_0400, group: 3), pci("03:01.0", group: 4), pci("03:02.0", group: 4),
        pci("04:00.0", group: 5), pci("04:00.1", 0x01_0802, group: 6, uses: ["nvme0n1 is mounted on /"]), pci("05:00.0", group: nil),
        usb("1-1", 0x09_0000), usb("1-1.2", serial: "KEY"), usb("1-3", serial: "TWIN"), usb("1-4", serial: "TWIN"),
        usb("2-1", uses: ["sdb is swap"]),
    ]

    private func check(_ address: String, identity: DeviceIdentity? = nil, among devices: [HostDevice] = devices) throws -> DeviceCheck {
        let kind = try #require(DeviceKind(address: address))
        return DeviceCheck(of: DeviceEntry(node: Self.node, address: address, identity: identity), kind: kind, among: devices)
    }

    @Test(
        "Isolated devices that the host does not use pass",
        arguments: ["0000:01:00", "0000:02:00.0", "0000:04:00.0", "1-1.2", "serial:KEY"])
    func accepted(address: String) throws {
        let check = try check(address)
        #expect(check.fault == nil && check.warnings == [] && check.identity != nil)
    }

    @Test("A controller that shares its slot with a bridge is not called a bridge")
    func besideBridge() {
        let devices = [Self.pci("00:1f.0", 0x06_0100, group: 1), Self.pci("00:1f.2", 0x01_0601, group: 1)]
        #expect(DeviceCheck.annotating(devices, on: Self.node)[1].refusal?.hasPrefix("The function 0000:00:1f.0 is a bridge.") == true)
    }

    @Test(
        "Each refusal names its cause",
        arguments: [
            ("0000:01:00.0", "group also contains 0000:01:00.1. Map all functions with the address 0000:01:00."),
            ("0000:03:01", "group also contains 0000:03:02.0. Move the device"), ("0000:00:01.0", "it is a bridge"),
            ("0000:04:00", "nvme0n1 is mounted on /"), ("0000:05:00.0", "no IOMMU group"), ("0000:06:00", "not present"),
            ("1-1", "it is a hub"), ("serial:TWIN", "2 devices have this serial number"), ("2-1", "sdb is swap"),
            ("serial:key", "not present"),
        ])
    func refused(address: String, cause: String) throws {
        let fault = try #require(try check(address).fault)
        #expect(fault.severity == .blocking && "\(fault.problem). \(fault.remedy)".contains(cause), "\(fault)")
    }

    @Test("Another device at the address is refused, and a storage function decides the identity")
    func identity() throws {
        let other = DeviceIdentity(vendor: 0x8086, product: 0x10d3, classCode: 0x02_0000)
        #expect(try check("0000:02:00.0", identity: other).fault?.problem.contains("device 10de:0022 instead of 8086:10d3") == true)
        let adapter = try #require(try check("0000:02:00").identity)
        #expect(adapter.isStorageAdapter)
        #expect(try check("0000:02:00", identity: adapter).fault == nil)
    }

    @Test("A device without a reset is mapped only with consent, and the boot display causes a warning")
    func warnings() throws {
        var device = Self.pci("01:00.0", group: 1)
        (device.canReset, device.isBootDisplay) = (false, true)
        let check = try check("0000:01:00.0", among: [device])
        #expect(check.fault == nil && check.warnings.count == 2)
        let entry = DeviceEntry(node: Self.node, address: "0000:01:00.0")
        let losses = check.losses(mapping: entry)
        #expect(LossConsent().unaccepted(among: losses).refusal.contains("--accept-loss device-reset"))
        #expect(LossConsent(accepting: [.deviceReset]).unaccepted(among: losses).isEmpty)
        #expect(try self.check("0000:01:00").losses(mapping: entry).isEmpty)
    }

    @Test("A scan suggests the smallest entry for each device")
    func annotations() {
        let scan = DeviceCheck.annotating(Self.devices, on: Self.node)
        #expect(
            scan.filter { $0.refusal == nil }.map(\.entryAddress) == [
                "0000:01:00", "0000:01:00", "0000:02:00.0", "0000:02:00.1", "0000:04:00.0", "1-1.2", "1-3", "1-4",
            ])
    }

    @Test("An accepted PCI address or USB port is a single file name")
    func addresses() {
        var random = SeededGenerator(seed: 126)
        let pieces = ["0000:01:00", ".1", "1", "-2", ".", "..", "/", "-", ":", "x", "+3", "03", " ", "\n", "\0", ",", "\u{301}", "A"]
        var accepted: Set<String> = []
        for _ in 0..<20_000 {
            let address = (0...random.below(4)).map { _ in pieces[random.below(pieces.count)] }.joined()
            guard DeviceKind(address: address) != nil else { continue }
            accepted.insert(address)
            #expect(address.utf8.allSatisfy("0123456789abcdef:.-".utf8.contains) && !address.contains(".."), "\(address)")
            #expect(DeviceEntry("n1:" + address)?.description == "n1:" + address)
        }
        #expect(accepted.count > 3)
        let examples = ["0000:01:00", "0000:01:00.1", "1-2", "1-2.1", "1.1", "1-2-1", "01-2", "xxxx:01:00"]
        #expect(examples.map { DeviceKind(address: $0) } == [.pci, .pci, .usb, .usb, nil, nil, nil, nil])
        #expect(DeviceEntry("n1:0000:0A:00")?.address == "0000:0a:00" && DeviceEntry("n1:serial:Ab")?.address == "serial:Ab")
        #expect(["n1", "n1:", ":1-2", "n1:serial:", "n1:serial:a\nb"].allSatisfy { DeviceEntry($0) == nil })
    }
}
