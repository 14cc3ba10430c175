import ClusterModel

/// A PCI device of the host that is bound to `vfio-pci`.
public struct PCIHostDevice: Hashable, Sendable {
    /// The addresses of its functions on the host, in ascending order.
    public var functions: [String]
    /// The total size of its BARs.
    public var memoryBytes: UInt64

    /// Describes a device.
    public init(functions: [String], memoryBytes: UInt64) { (self.functions, self.memoryBytes) = (functions, memoryBytes) }

    /// The options of `-device` for each function. The guest finds other functions only if function 0 exists, so they are renumbered.
    ///
    /// - Parameter index: The position of the device in the definition.
    func options(index: Int, on bus: String) -> [OptionValue] {
        functions.enumerated().map { number, address in
            [
                "driver": "vfio-pci", "id": .text("hostpci\(index).\(number)"), "host": .text(address), "bus": .text(bus),
                "addr": .text("0x0.0x\(number)"), "multifunction": .flag(functions.count > 1),
                "bootindex": .number(UInt64(1_000 + 8 * index + number)),
            ]
        }
    }

    /// The size of OVMF's 64-bit PCI window in MiB; nil if the default of 32 GiB is enough.
    ///
    /// BARs and the window are aligned to their size, so the window can take at most half of the guest's address space.
    static func firmwareWindowMiB(for devices: [PCIHostDevice], addressBits: Int) -> UInt64? {
        func powerOfTwo(atLeast value: UInt64) -> UInt64 { 1 << (UInt64.bitWidth - (max(value, 1) - 1).leadingZeroBitCount) }
        // 1 GiB is for the emulated devices.
        let needed = powerOfTwo(atLeast: devices.reduce(1_024) { $0 + powerOfTwo(atLeast: $1.memoryBytes >> 20) })
        return needed > 32_768 ? min(needed, 1 << (addressBits - 21)) : nil
    }
}

/// A USB device of the host on a port of the VM's xHCI controller.
public struct USBHostDevice: Hashable, Sendable {
    /// The ports for host devices. Port 1 belongs to the tablet.
    public static let ports = 2...4

    /// The port in the guest.
    public let port: Int
    /// Its ID in QEMU. It contains the port and the file's numbers, so QEMU's device list shows what is attached, also after a replug.
    public let id: String
    /// The options of `-device` and `device_add`; JSON.
    public let deviceOptions: String

    /// - Parameter file: The device file, such as `/dev/bus/usb/001/005`.
    public init(file: String, port: Int) {
        let numbers = file.split(separator: "/").suffix(2)
        self.port = port
        id = "hostusb\(port)-" + numbers.joined(separator: "-")
        // QEMU frees the boot index of a removed device with a delay, so the next device on that port needs another one.
        let bootIndex = UInt64(port) * 1_000_000 + (UInt64(numbers.joined()) ?? 0)
        let options: OptionValue = [
            "driver": "usb-host", "id": .text(id), "hostdevice": .text(file), "bus": "usb.0", "port": .text("\(port)"),
            "bootindex": .number(bootIndex),
        ]
        deviceOptions = options.json
    }

    /// The port of the device with an ID; nil for other kinds of devices.
    public static func port(ofID id: String) -> Int? { id.prefixMatch(of: /hostusb([0-9])-/).flatMap { Int($0.1) } }
}
