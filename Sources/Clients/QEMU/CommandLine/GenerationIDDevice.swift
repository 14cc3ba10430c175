import Foundation

/// QEMU's `vmgenid` device, an ACPI device without a PCI address.
///
/// The ID is not part of a migration stream. After QEMU has loaded a stream, it writes the ID of its own command line to the guest's
/// memory and notifies the guest.
struct GenerationIDDevice {
    private static let prefix = "vmgenid,id=generation,guid="

    var id: UUID

    /// The argument of `-device`.
    var options: String { Self.prefix + id.uuidString.lowercased() }

    /// The ID in the arguments of a QEMU process; nil if the process has no such device.
    static func id(in arguments: [String]) -> UUID? {
        let device = zip(arguments, arguments.dropFirst()).first { $0 == "-device" && $1.hasPrefix(prefix) }
        return device.flatMap { UUID(uuidString: String($0.1.dropFirst(prefix.count))) }
    }
}
