import ClusterModel
import Foundation
import Testing

@testable import QEMU

/// Goal: no two machines of a node ever have one user, whatever was killed or removed between giving it and noting it.
@Suite("A user for each machine", .serialized, .timeLimit(.minutes(1)))
struct MachineUsersTests {
    private static let range = UserIDRange("2000300000-2000300003")

    @Test("What runs and what lies there says who is taken, to a service that knows nothing")
    func claims() async throws {
        let bed = try await TestBed()
        let range = try #require(Self.range)
        func users() -> MachineUsers { MachineUsers(like: bed.user, in: range) }
        let (machine, other) = (UUID(), UUID())
        let folder = bed.machineFolder("web1")
        let user = try await users().claim(folder, for: machine)
        #expect(user.userID == user.groupID && range.contains(user.userID) && !user.groups.contains(bed.user.groupID))
        // Killed before anything runs: the folder says it. It is not open yet.
        #expect(try await users().claim(bed.machineFolder("web2"), for: machine).userID != user.userID)
        #expect(try await users().claim(folder, for: machine).userID == user.userID)
        try bed.machineFolder("web2").giveBack()

        let definition = Sample.definition(disks: 0)
        let commandLine = try QEMUCommandLine(Sample.machine(definition), on: Sample.settings(for: definition, folder: folder.path))
        let process = try await MachineProcess.start(commandLine, folder: folder, user: user)
        do {
            #expect(MachineProcess.adopt(folder: folder, machine: definition.id)?.user.userID == user.userID)
            await #expect(throws: MachineProcessError.alreadyRunning(folder: folder.path, processID: process.processID)) {
                try await users().claim(folder, for: machine)
            }
            // All that could say it but the process itself is gone.
            try FileManager.default.moveItem(atPath: bed.folder + "/machines", toPath: bed.folder + "/lost")
            let next = try await users().claim(bed.machineFolder("web3"), for: machine)
            #expect(next.userID != user.userID)
            try await process.kill()
        } catch {
            try await process.kill()
            throw error
        }
        for name in ["web4", "web5", "web6"] { _ = try await users().claim(bed.machineFolder(name), for: other) }
        await #expect(throws: MachineProcessError.noUserLeft(range)) { try await users().claim(bed.machineFolder("web7"), for: other) }
        try bed.machineFolder("web5").giveBack()
        _ = try await users().claim(bed.machineFolder("web7"), for: other)
    }

    @Test("A kernel that only the common user may read is lent, and nothing that it may not read")
    func kernels() async throws {
        let bed = try await TestBed()
        let users = MachineUsers(like: bed.user, in: try #require(Self.range))
        let folder = bed.machineFolder("web1")
        let user = try await users.claim(folder, for: UUID())
        func file(_ name: String, owner: uid_t, mode: mode_t) throws -> String {
            let path = bed.folder + "/" + name
            try Data(name.utf8).write(to: URL(filePath: path))
            try #require(chmod(path, mode) == 0 && chown(path, owner, 0) == 0)
            return path
        }
        let open = try file("open", owner: 0, mode: 0o644)
        let common = try file("common", owner: bed.user.userID, mode: 0o400)
        let secret = try file("secret", owner: 0, mode: 0o600)
        func lent(_ kernel: String, _ initrd: String) async throws -> QEMUCommandLine {
            var commandLine = QEMUCommandLine.plain(["-kernel", kernel, "-initrd", initrd])
            try await commandLine.lendKernel(of: bed.user, to: user, in: folder)
            return commandLine
        }
        let first = try await lent(open, common)
        #expect(first.arguments == ["-kernel", open, "-initrd", folder.file("initrd")] && first.files == ["initrd": Array("common".utf8)])
        let second = try await lent(common, secret)
        #expect(second.arguments == ["-kernel", folder.file("kernel"), "-initrd", secret] && second.files.keys.sorted() == ["kernel"])
    }
}
