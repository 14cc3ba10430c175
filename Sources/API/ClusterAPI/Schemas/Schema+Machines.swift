import ClusterModel

extension Schema {
    /// RFC 1123 label, as ``OperatorName`` demands.
    static let operatorName = Schema.text(pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$")
    static let uuid = Schema.text(format: "uuid")
    static let date = Schema.text(format: "date-time")

    /// The form that Swift gives to an enum case with associated values: an object with the case's name as its only key.
    static func enumCase(_ name: String, _ properties: [Property] = []) -> Schema {
        .object([Property(name, .object(properties))])
    }
}

extension NodeName: Described { public static var schema: Schema { .operatorName } }
// A request can contain these names as typed.
extension VMName: Described { public static var schema: Schema { .text() } }
extension ImageName: Described { public static var schema: Schema { .text() } }
extension SnapshotName: Described { public static var schema: Schema { .text() } }
extension MachineTag: Described { public static var schema: Schema { .operatorName } }

extension Firmware: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase("bios"), .enumCase("uefi"),
            .enumCase("kernel", [.init("path", .text()), .init("initrd", .text(), optional: true), .init("commandLine", .text())]),
        ])
    }
}

extension GuestSystem: Described {}
extension SecureBootKeys: Described {}
extension GuestClock: Described {}
extension PCITopology: Described {}
extension DiskBus: Described {}
extension AdapterModel: Described {}
extension CrashPolicy: Described {}

extension IPNetwork: Described { public static var schema: Schema { .text() } }

extension MACAddress: Described { public static var schema: Schema { .text(pattern: "^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$") } }
extension VirtualMachine: Described {}
extension DiskMove: Described {}
extension VMDevice: Described {}
extension VMDevice.Kind: Described { public static var schemaName: String? { "DeviceKind" } }
extension GuestRequests: Described {}
extension QEMUStatus: Described {}
extension SpaceUsage: Described {}
extension VMSpaceUsage: Described {}
extension GuestRequests.ShutdownReason: Described { public static var schemaName: String? { "ShutdownReason" } }
extension VMRunState: Described {}
extension VMStatus: Described { public static var notes: [String: Note] { ["processID": .init(.integer(minimum: 1))] } }
extension MachinePolicy.Departure: Described { public static var schemaName: String? { "Departure" } }
extension MachinePolicy.Priority: Described { public static var schemaName: String? { "Priority" } }
extension MachinePolicy: Described {
    public static var notes: [String: Note] {
        [
            "failureLimit": .init(.object([.init("count", .integer(minimum: 1)), .init("hours", .integer(minimum: 1))])),
            "failback": .init(.object([.init("from", .integer(minimum: 0)), .init("to", .integer(minimum: 0))])),
        ]
    }
}

extension OriginalDisk: Described {
    public static var notes: [String: Note] { ["checksum": .init(.text(pattern: "^(sha1|sha256|sha384|sha512):[0-9a-f]+$"))] }
}
