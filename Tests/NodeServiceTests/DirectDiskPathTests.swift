import ClusterModel
import DataPath
import Foundation
import KernelDisks
import Testing

@testable import NodeStorage

struct DirectDiskPathTests {
    @Test("No disk gets a device that misses its file, and no data moves while QEMU can write to it", arguments: 0..<32)
    func routes(bits: Int) {
        let facts = LocalDiskRoute.Facts(
            isServed: bits & 1 != 0, hasDevice: bits & 2 != 0, mayHaveFile: bits & 4 != 0, overlapsFiles: bits & 8 != 0,
            canMap: bits & 16 != 0)
        let mayBeWritten = facts.isServed || facts.hasDevice && !facts.overlapsFiles
        let fitsDevice = facts.canMap && !facts.overlapsFiles && !facts.isServed
        switch LocalDiskRoute(facts) {
        case .file: #expect(facts.mayHaveFile && !mayBeWritten)
        case .device: #expect(fitsDevice && (mayBeWritten || !facts.mayHaveFile))
        case .process: #expect(!fitsDevice && (mayBeWritten || !facts.mayHaveFile))
        }
    }

    @Test("A device skips the label, and its name differs between data paths")
    func devices() throws {
        let (disk, machine) = (DiskID("uuid.00000000-0000-4000-8000-000000000001"), UUID())
        let extents = [
            Extent(disk: disk, byteOffset: 4 << 40, byteCount: 1 << 20), Extent(disk: disk, byteOffset: 8 << 20, byteCount: 1 << 20),
        ]
        let export = try #require(DataPathExport(extents, byteCount: 3 << 19, isReadOnly: true))
        let device = DirectDeviceNames(disk: disk).device("root", export, of: machine, on: "/dev/loop0", for: 7)
        let parts: [MappedDevice.Place.Part] = [
            .init(offset: 0x400_0010_0000, byteCount: 1 << 20), .init(offset: 9 << 20, byteCount: 1 << 19),
        ]
        #expect(device.place.parts == parts)
        #expect(device.isReadOnly)
        #expect(device.name.hasPrefix(DirectDeviceNames(disk: disk).prefix(of: machine)))
        #expect(!device.name.hasPrefix(DirectDeviceNames(disk: DiskID("uuid.00000000-0000-4000-8000-000000000002")).prefix))
        #expect(!device.name.hasPrefix("apus-\(machine.uuidString.lowercased())"))
    }
}
