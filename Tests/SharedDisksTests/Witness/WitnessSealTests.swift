import ClusterModel
import Foundation
import SCSI
import TestSupport
import Testing

@testable import SharedDisks

/// Goal: whoever has the witness disk, or a copy of it, learns nothing from it and cannot put anything there that a member believes.
@Suite("What is on the witness is for members alone", .timeLimit(.minutes(1)))
struct WitnessSealTests {
    private static let ours = WitnessSeal(secrets: [[UInt8](repeating: 7, count: 32)])
    private static let secret = Array("-----BEGIN PRIVATE KEY-----".utf8)

    private static func content(_ index: UInt64, padding: Int = 0) -> WitnessContent {
        var content = WitnessVolumeTests.content(index, byteCount: 0)
        // 1: as the log writes an image in clear.
        content.payload = [1] + [UInt8](repeating: 0x20, count: padding) + secret
        return content
    }
    private static func holdsSecret(_ bytes: [UInt8]) -> Bool { Data(bytes).range(of: Data(secret)) != nil }

    @Test("Encrypted on the disk, also behind a longer text in clear from before; members read it, and write anew what was in clear")
    func encrypted() async throws {
        let (target, witness) = try await WitnessVolumeTests.make()
        for index in 1...2 as ClosedRange<UInt64> { try await witness.write(Self.content(index, padding: 300_000)) }
        #expect(Self.holdsSecret(target.bytes()), "Without this the test would show nothing.")
        #expect(try await witness.readNewest().opened(with: Self.ours) == Self.content(2, padding: 300_000).payload)
        for index in 3...4 as ClosedRange<UInt64> { try await witness.write(Self.content(index), seal: Self.ours) }
        #expect(!Self.holdsSecret(target.bytes()))
        let reading = try await WitnessVolume.open(SharedDisk.attach(lunOne, of: target), cluster: WitnessVolumeTests.cluster).readNewest()
        #expect(reading.isSealed && reading.content.position == Self.content(4).position)
        #expect(try reading.opened(with: Self.ours) == Self.content(4).payload)
        let others = WitnessSeal(secrets: [[UInt8](repeating: 8, count: 32)])
        #expect(throws: WitnessSealError.unknownKey) { try reading.opened(with: others) }
        // The next key is written with, and the one before still reads.
        let next = WitnessSeal(secrets: others.secrets + Self.ours.secrets)
        #expect(try reading.opened(with: next) == Self.content(4).payload)
        try await witness.write(Self.content(5), seal: next)
        #expect(try await witness.readNewest().opened(with: others) == Self.content(5).payload)
    }

    @Test("The same twice is not the same bytes, and a bit that was changed is seen although the checksum fits")
    func forged() async throws {
        let (_, witness) = try await WitnessVolumeTests.make()
        try await witness.write(Self.content(1), seal: Self.ours)
        let first = try await witness.readNewest()
        try await witness.write(Self.content(1), seal: Self.ours)
        var second = try await witness.readNewest()
        #expect(first.content.payload != second.content.payload)
        #expect(try first.opened(with: Self.ours) == second.opened(with: Self.ours))
        for position in [1, 9, 26, 40, second.content.payload.count - 1] {
            var changed = second
            changed.content.payload[position] ^= 1
            #expect(throws: WitnessSealError.self) { try changed.opened(with: Self.ours) }
        }
        // An old text under a new header: what writes to the disk, and has no key, can do that.
        second.content.payload = first.content.payload
        #expect(throws: WitnessSealError.forged) { try second.opened(with: Self.ours) }
        let torn = WitnessSeal(secrets: Self.ours.secrets)
        #expect(throws: WitnessSealError.forged) { try torn.open([2, 3], at: []) }
    }

    @Test("On a share an old file does not pass for one of a newer term")
    func renamed() async throws {
        let folder = try TemporaryPath.directory("seal")
        let share = try await FileShareWitness.initialize(folder.path, cluster: WitnessVolumeTests.cluster, clusterName: "lab")
        try await share.write(Self.content(1), seal: Self.ours)
        #expect(try await share.readNewest().opened(with: Self.ours) == Self.content(1).payload)
        let files = try FileManager.default.contentsOfDirectory(atPath: folder.path).filter { $0.hasPrefix("configuration") }
        for file in files {
            #expect(!Self.holdsSecret([UInt8](try Data(contentsOf: URL(filePath: folder.path + "/" + file)))))
            let slot = file.suffix(2)
            try FileManager.default.copyItem(atPath: folder.path + "/" + file, toPath: folder.path + "/configuration-9" + slot)
        }
        let reading = try await share.readNewest()
        #expect(reading.isSealed)
        #expect(throws: WitnessSealError.forged) { try reading.opened(with: Self.ours) }
    }
}
