import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: each site encrypts its copy of a VM with its own key, and a failover needs nothing from the other site.
///
/// Method: the guest writes a marker to its disks. A search of each SAN's backing file must miss it, unless a copy is unencrypted.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(20)))
struct SiteEncryptionTests {
    @Test("An encrypted VM is replicated, gets a disk, fails over to an old point and moves back")
    func encryptedReplica() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let first = try await hq.addEncryptionKey("1a")
            // An unencrypted thick disk of this size would be converted in place by the failover.
            let guest = try await sites.guest(1, type: .linux) { definition in
                definition.isEncrypted = true
                definition.disks.append(VMDisk(name: "extra", byteCount: 264 << 20))
            }
            try await guest.write("old" + marker, at: hq)
            try await hq.apus("replica add web1 --to dr --every 1h")
            try await hq.refuse("replica sync web1", with: "the other site has no encryption key")
            let second = try await dr.addEncryptionKey("2b")
            try await hq.apus("replica sync web1")
            let old = try #require(await guest.points(at: dr).last).id

            try await guest.write("new" + marker, at: hq)
            try await hq.apus("vm set web1 disk.more=4MiB disk.sparse=4MiB,thin disk.root=20MiB")
            let written = try await guest.waitForWrites(at: hq)
            try await hq.apus("replica sync web1")
            #expect(try await hq.status(of: guest.name)?.machine.encryption?.key == first)
            #expect(try await dr.status(of: guest.name)?.machine.encryption?.key == second)

            // The replica of a VM that is encrypted later is encrypted with it.
            let late = try await sites.guest(2, starts: false)
            try await late.replicate(every: "1h")
            try await hq.apus("vm encrypt \(late.name)")
            #expect(try await dr.status(of: late.name)?.machine.encryption?.key == second)
            try await hq.powerOff()

            try await dr.apus("replica failover web1 --point \(old) --yes")
            try await guest.expect("old", at: dr)
            #expect(try await dr.status(of: guest.name)?.machine.definition.disks.map(\.isThin).prefix(3) == [nil, true, nil])
            try await dr.apus("replica failover web1 --point \(try #require(await guest.points(at: dr).last).id) --yes")
            try await guest.expect("new", at: dr)
            #expect(try await guest.waitForWrites(at: dr) >= written)
            try await guest.run("[ $(cat /dev/vdd /dev/vde | tr -d '\\0' | wc -c) = 0 ] && [ -b /dev/vde ]", at: dr)

            try await hq.powerOn()
            try await requireEventually(within: 60) { try await hq.status(of: guest.name)?.replication?.role == .superseded }
            try await hq.apus("replica failback web1")
            try await guest.write("end" + marker, at: dr)
            try await dr.apus("replica commit web1 --yes")
            try await dr.apus("vm migrate web1 --to hq/ --accept-loss recovery-points")
            try await guest.expect("end", at: hq)
            for site in sites.all { #expect(try await !site.lab.volumeContains(marker), "\(site.name)") }
        }
    }

    @Test("The replica of a VM that is encrypted later is encrypted with it, or the encryption is refused")
    func lateEncryption() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, type: .linux, firmware: .uefi) {
                $0.disks.append(VMDisk(name: "extra", byteCount: 16 << 20))
            }
            try await guest.write("old" + marker, to: "b c", at: hq)
            try await guest.replicate(every: "1h")
            let old = try #require(await guest.points(at: dr).last).id
            for site in sites.all { #expect(try await site.lab.volumeContains(marker), "\(site.name)") }
            try await hq.addEncryptionKey("1a")
            try await hq.refuse("vm encrypt web1", with: "The other site cannot encrypt the replica")
            #expect(try await hq.status(of: guest.name)?.machine.encryption == nil)
            try await hq.apus("replica sync web1")

            let key = try await dr.addEncryptionKey("2b")
            try await hq.apus("vm encrypt web1")
            for site in sites.all { #expect(try await !site.lab.volumeContains(marker), "\(site.name)") }
            // Release 0.5.0 left replicas in this state. The next cycle converts them before it sends data.
            try await dr.apus("vm decrypt web1 --yes")
            try await guest.write("new" + marker, to: "b c", at: hq)
            try await hq.apus("replica sync web1")
            #expect(try await dr.status(of: guest.name)?.machine.encryption?.key == key)

            try await hq.powerOff()
            try await dr.apus("replica failover web1 --point \(old) --yes")
            try await guest.expect("old", on: "b c", at: dr)
            for site in sites.all { #expect(try await !site.lab.volumeContains(marker), "\(site.name)") }
        }
    }

    @Test("A test failover and a backup verification boot an encrypted UEFI guest, and store no plaintext")
    func testCopies() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            try await hq.addEncryptionKey("1a")
            let second = try await dr.addEncryptionKey("2b")
            let guest = try await sites.guest(1, type: .linux, firmware: .uefi) {
                $0.isEncrypted = true
                $0.disks.append(VMDisk(name: "extra", byteCount: 16 << 20))
            }
            try await guest.write("old" + marker, to: "b c", at: hq)
            try await guest.replicate(every: "1h")

            try await dr.apus("replica test web1")
            let machine = try await dr.client().machine(VMName("web1-test")).machine
            #expect(machine.encryption?.key == second)
            let copy = SiteGuest(sites: sites, name: machine.name, id: machine.definition.id, address: guest.address)
            try await copy.expect("old", on: "b c", at: dr)
            try await copy.write("new" + marker, to: "b c", at: dr)
            for site in sites.all { #expect(try await !site.lab.volumeContains(marker), "\(site.name)") }
            try await dr.apus("replica test web1 --stop")

            let repository = try TemporaryPath.directory("verify", in: "/tmp")
            try await hq.apus("backup add nightly web1 --to \(repository.path)/backups --no-verify")
            try await hq.apus("vm backup web1")
            try await hq.apus("vm stop web1 --force")
            let request = VerifyBackupRequest(machine: guest.name, port: 7, address: IPNetwork(guest.address), seconds: 300)
            let report = try await hq.client().call(Endpoints.verifyBackup, body: request)
            #expect(report.answeredBy == "port 7", "\(report.problem ?? "")")
            #expect(try await !hq.lab.volumeContains(marker))
        }
    }

    private let marker = "SECRET-MARKER"
}
