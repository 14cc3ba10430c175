import ClusterAPI
import ClusterModel
import Foundation
import Testing

@testable import QEMU
@testable import VMProcess

@Suite("The screen and the serial port of a real QEMU", .serialized, .timeLimit(.minutes(2)))
struct ChannelTests {
    /// A machine whose guest counts on its serial port, a thousand times a second.
    private func withCountingMachine(_ body: (MachineProcess, OpenChannels) async throws -> Void) async throws {
        let bed = try await TestBed()
        let kernel = bed.folder + "/pulse.bin"
        try Data(PulseGuest.kernel).write(to: URL(fileURLWithPath: kernel))
        var definition = Sample.definition(disks: 0, vnc: true)
        definition.firmware = .kernel(path: kernel, initrd: nil, commandLine: "")
        try await bed.withMachine(definition) { process in
            _ = try TestMonitor(process.folder.controlSocket).execute("cont")
            try await body(process, OpenChannels(machine: definition.name, folder: process.folder))
        }
    }

    private func read(_ count: Int, from channel: any MachineChannel) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count { bytes += try await channel.receive() }
        return bytes
    }

    private func isWithoutGap(_ bytes: [UInt8]) -> Bool { zip(bytes, bytes.dropFirst()).allSatisfy { PulseGuest.successor(of: $0) == $1 } }

    @Test("All who look at a serial port see the same, and first what was printed before they came")
    func sharedSerialPort() async throws {
        try await withCountingMachine { process, channels in
            let first = try await channels.open(.serial) { .stopped }
            #expect(isWithoutGap(try await read(500, from: first)))
            let second = try await channels.open(.serial) { .stopped }
            #expect(try await second.receive().count >= 300, "what the first has seen")
            #expect(isWithoutGap(try await read(500, from: second)))
            try await second.send([13])
            await first.close()
            #expect(isWithoutGap(try await read(300, from: second)))
            await second.close()

            // The log goes on without anybody, and the port can be opened again.
            let logged = try #require(MachineFolder.lastBytes(of: process.folder.serialLog, byteCount: 1 << 20)).count
            try await Task.sleep(for: .milliseconds(300))
            #expect(try #require(MachineFolder.lastBytes(of: process.folder.serialLog, byteCount: 1 << 20)).count > logged)
            let third = try await channels.open(.serial) { .stopped }
            #expect(try await read(10_000, from: third).count >= 10_000)
            await third.close()
        }
    }

    @Test("One who does not read holds up neither the guest nor the others")
    func slowViewer() async throws {
        try await withCountingMachine { _, channels in
            let slow = try await channels.open(.serial) { .stopped }
            let other = try await channels.open(.serial) { .stopped }
            #expect(isWithoutGap(try await read(3_000, from: other)))
            await slow.close()
            await other.close()
        }
    }

    @Test("A screen has room for several, up to a limit")
    func screens() async throws {
        try await withCountingMachine { _, channels in
            var open: [any MachineChannel] = []
            for _ in 0..<16 {
                let channel = try await channels.open(.screen) { .stopped }
                #expect(try await channel.receive() == Array("RFB 003.008\n".utf8))
                open.append(channel)
            }
            let error = await #expect(throws: APIError.self) { _ = try await channels.open(.screen) { .stopped } }
            #expect(error?.code == .busy)
            for channel in open { await channel.close() }
            try await channels.open(.screen) { .stopped }.close()
        }
    }

    @Test("Viewers hear why it ended, and a machine without the socket is refused")
    func endings() async throws {
        try await withCountingMachine { process, channels in
            let left = OpenChannels(machine: VMName(unchecked: "web1"), folder: process.folder)
            let screen = try await left.open(.screen) { .stopped }
            _ = try await screen.receive()
            await left.end(.moved)
            await #expect(throws: ChannelEnding.moved) { _ = try await screen.receive() }

            let serial = try await channels.open(.serial) { .failed("the reason") }
            try FileManager.default.removeItem(atPath: process.folder.vncSocket)
            let error = await #expect(throws: APIError.self) { _ = try await channels.open(.screen) { .stopped } }
            #expect(error?.code == .refused)
            try await process.kill()
            await #expect(throws: ChannelEnding.failed("the reason")) { while true { _ = try await serial.receive() } }
        }
    }
}
