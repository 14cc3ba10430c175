import Foundation
import Lab
import Testing

@testable import ClusterTesting

extension WitnessFaultTests {
    @Test("Whoever reads the witness disk finds no key of the cluster there, not from its first seconds either")
    func noKeys() async throws {
        let stage = try await ClusterStage.settled()
        let file = try #require(FileHandle(forReadingAtPath: stage.lab.backingFile(lun: 1)))
        defer { try? file.close() }
        // The two copies, as far as anything was ever written there.
        try file.seek(toOffset: 6 << 20)
        let bytes = try #require(try file.read(upToCount: 64 << 20))
        #expect(bytes.prefix(8) == Data("APUSWSL1".utf8))
        for text in ["PRIVATE KEY", "createCluster", "certificatePEM"] { #expect(bytes.range(of: Data(text.utf8)) == nil, "\(text)") }
    }
}
