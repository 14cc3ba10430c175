import ClusterAPI
import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct WarmImportTests {
    private let name = VMName(unchecked: "web")

    @Test("a writing guest is imported from libvirt without a lost write, although the link is cut halfway", .timeLimit(.minutes(10)))
    func cutLink() async throws {
        try await ShellLab.with(in: "/tmp") { shell in
            try await LabSourceHost.with(in: shell.lab) { host in
                try await host.connect(to: shell.lab)
                try await host.defineWriter("web", guest: shell.lab.guest(), dataMiB: 128)
                try await host.startWriter("web")
                try await interruptCopy(from: host, shell)
                try await cutOver(from: host, shell)
            }
        }
    }

    private func interruptCopy(from host: LabSourceHost, _ shell: ShellLab) async throws {
        try await host.cutLink(afterMiB: 72)
        try await shell.run("apus vm import \(host.address)/web --warm --yes --detach")
        let client = shell.client
        let hasFailed = try await eventually(within: 180, every: 500) {
            let status = try await client.call(Endpoints.importStatus, name)
            return status.phase == .copying && status.problem != nil
        }
        try #require(hasFailed, "The import did not report the cut link.")
        let before = try await lastRecord(on: host)
        let keepsWriting = try await eventually(within: 60, every: 500) { try await lastRecord(on: host) > before }
        #expect(keepsWriting, "The cut link stalled the guest.")
        try await host.restoreLink()
        let isReady = try await eventually(within: 180, every: 500) { try await client.call(Endpoints.importStatus, name).phase == .ready }
        try #require(isReady, "The import did not resume.")
    }

    private func cutOver(from host: LabSourceHost, _ shell: ShellLab) async throws {
        try await shell.run("apus import cutover web --yes --no-start")
        for (disk, file) in [("vda", "/web.raw"), ("vdb", "/web.qcow2")] {
            let difference = try await LabImage.disk(disk, of: name, in: shell.lab).difference(from: LabImage(host.directory + file))
            #expect(difference == nil, "\(disk)")
        }
        let journal = try await shell.lab.journalReport(host.directory + "/web.raw")
        let acknowledged = try await lastRecord(on: host)
        #expect(journal.good && journal.last >= acknowledged, "\(journal)")
        try await host.run("virsh start web 2>&1 | grep this-vm-was-moved-to-apus")
        try await shell.run("apus vm start web")
        let console = GuestConsole(shell.lab.nodes[0].folder(of: name) + "/serial.log")
        try await console.wait(for: "JOURNAL starts at \(journal.last + 1)", seconds: 180)
    }

    /// The last journal record that the source guest has reported as durable.
    private func lastRecord(on host: LabSourceHost) async throws -> UInt64 {
        UInt64(try await host.run("grep -ao 'JOURNAL [0-9][0-9]*' web.log | cut -d ' ' -f 2 | sort -n | tail -n 1")) ?? 0
    }
}
