import Foundation
import Testing

@testable import QEMU

@Suite("Relays that start together with QEMU", .timeLimit(.minutes(1)))
struct RelayStartTests {
    @Test("A QEMU that fails to start leaves no relay")
    func failedQEMU() async throws {
        let bed = try await TestBed()
        // The relay blocks when it opens this certificate, so it cannot exit by itself.
        try #require(mkfifo(bed.folder + "/server-cert.pem", 0o600) == 0)
        let folder = bed.machineFolder("web1")
        let relay = try ReceivingRelay(of: UUID(), from: "n1", on: "127.0.0.1", identityFolder: bed.folder)
        await #expect(throws: MachineProcessError.endedAtStart(program: "/bin/false", words: "")) {
            try await MachineProcess.start(.plain([]), folder: folder, user: bed.user, program: "/bin/false", relay: relay)
        }
        let record = try #require(MachineFolder.tail(of: folder.relayRecord(of: .memory)).flatMap(ProcessIdentity.init(record:)))
        #expect(ProcessIdentity.current(record.processID) != record)
        await MemoryStreams.end(in: folder)
    }

    @Test("A sender that exits before it has a destination reports its reason")
    func failedSender() async throws {
        let bed = try await TestBed()
        let folder = bed.machineFolder("web1")
        try folder.create(for: bed.user)
        let sender = try await MemoryStreams(identityFolder: bed.folder, user: bed.user).startSender(of: UUID(), from: folder, to: "n2")
        let error = await #expect(throws: MachineProcessError.self) { try await sender.connect(to: "127.0.0.1", port: 0) }
        #expect(error?.description.contains("The certificate for migration streams in \(bed.folder) cannot be used") == true)
    }
}
