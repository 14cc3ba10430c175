import ClusterModel
import Foundation
import Testing

@testable import QEMU

@Suite("Host devices on the QEMU command line")
struct PassthroughDeviceTests {
    private func commandLine(
        _ definition: VMDefinition, pci: [PCIHostDevice], usb: [USBHostDevice] = [], folder: String = "/run/web1"
    ) throws
        -> QEMUCommandLine
    {
        var settings = Sample.settings(for: definition, folder: folder)
        (settings.pciDevices, settings.usbDevices) = (pci, usb)
        return try QEMUCommandLine(definition, layout: .paravirtual, on: settings)
    }

    @Test("The functions of a device share a root port, and boot after all virtual devices")
    func options() throws {
        var definition = Sample.definition()
        (definition.usb, definition.maxMemoryMiB) = (true, 4_096)
        let pci = [["0000:01:00.0", "0000:01:00.3"], ["0000:02:10.4"]].map { PCIHostDevice(functions: $0, memoryBytes: 1 << 20) }
        let line = try commandLine(definition, pci: pci, usb: [USBHostDevice(file: "/dev/bus/usb/001/005", port: 2)])
        #expect(
            line.arguments.filter { $0.contains("vfio-pci") || $0.contains("usb-host") } == [
                #"{"driver":"usb-host","id":"hostusb2-001-005","hostdevice":"/dev/bus/usb/001/005","bus":"usb.0","port":"2","bootindex":2001005}"#,
                #"{"driver":"vfio-pci","id":"hostpci0.0","host":"0000:01:00.0","bus":"port-host0","addr":"0x0.0x0","multifunction":true,"bootindex":1000}"#,
                #"{"driver":"vfio-pci","id":"hostpci0.1","host":"0000:01:00.3","bus":"port-host0","addr":"0x0.0x1","multifunction":true,"bootindex":1001}"#,
                #"{"driver":"vfio-pci","id":"hostpci1.0","host":"0000:02:10.4","bus":"port-host1","addr":"0x0.0x0","multifunction":false,"bootindex":1008}"#,
            ])
        #expect(line.lockedMemoryBytes == 5 << 30 && !line.arguments.contains { $0.contains("usb-tablet") })
        #expect(try commandLine(definition, pci: []).lockedMemoryBytes == nil)
        #expect(USBHostDevice.port(ofID: "hostusb2-001-005") == 2 && USBHostDevice.port(ofID: "usb") == nil)
    }

    @Test(
        "The PCI window of UEFI holds large BARs, and fits into the guest's address space",
        arguments: [([16], 40, nil), ([32], 40, 64), ([129], 40, 512), ([129, 129, 129], 40, 512), ([129, 129, 129], 46, 1_024)]
            as [([UInt64], Int, UInt64?)])
    func window(gibibytes: [UInt64], addressBits: Int, expected: UInt64?) {
        let devices = gibibytes.map { PCIHostDevice(functions: [], memoryBytes: $0 << 30) }
        #expect(PCIHostDevice.firmwareWindowMiB(for: devices, addressBits: addressBits) == expected.map { $0 << 10 })
    }

    @Test(
        "QEMU accepts the addresses of the maximum number of devices, and gets its memory lock limit", arguments: [nil, PCITopology.bridge])
    func addresses(layout: PCITopology?) async throws {
        let bed = try await TestBed()
        var definition = Sample.definition(disks: 0)
        (definition.guest, definition.pciLayout) = (.windows, layout)
        let pci = (1...DeviceKind.pci.limitPerVM).map {
            PCIHostDevice(functions: ["0000:0\($0):00.0", "0000:0\($0):00.1"], memoryBytes: 0)
        }
        let usb = USBHostDevice.ports.map { USBHostDevice(file: "/dev/bus/usb/001/00\($0)", port: $0) }
        var line = try commandLine(definition, pci: pci, usb: usb, folder: bed.machineFolder("web1").path)
        line.arguments = line.arguments.map {
            $0.replacing("vfio-pci", with: "pci-testdev").replacing("usb-host", with: "usb-kbd")
                .replacing(/,"(host|hostdevice)":"[^"]*"|,"bootindex":[0-9]{4,}/, with: "")
        }
        // A test host may not be allowed to raise the limit.
        line.lockedMemoryBytes = 12_288
        try await bed.withProcess(line) { process in
            let monitor = try TestMonitor(process.folder.controlSocket)
            #expect(try monitor.human("info qtree").matches(of: /id "hostpci/).count == 16)
            #expect(try monitor.human("info usb").matches(of: /ID: hostusb/).count == DeviceKind.usb.limitPerVM)
            #expect(
                try String(contentsOfFile: "/proc/\(process.processID)/limits", encoding: .utf8).contains(/locked memory +12288 +12288/))
            try await process.kill()
        }
    }
}
