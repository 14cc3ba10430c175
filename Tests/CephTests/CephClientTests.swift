import CCeph
import ClusterModel
import Foundation
import Testing

@testable import Ceph

@Suite struct CephClientTests {
    /// The expected values are the output of `ceph osd map`.
    @Test func hashMatchesCeph() {
        let names = ["a", "apus_probe.50", "apus_probe.123456789012345"]
        #expect(names.map(PlacementProbes.hash) == [0x29ee_c818, 0x8753_1180, 0xb78d_e622])
    }

    @Test(arguments: [(1, 1), (12, 16), (16, 16), (17, 32), (1_024, 1_024)])
    func probesCoverEveryGroup(count: Int, modulus: Int) {
        let groups = PlacementProbes.names(groupCount: count).map { Int(PlacementProbes.hash($0)) % modulus }
        #expect(groups == Array(0..<count))
    }

    @Test func diskIDIsStableAndDiffersForCopies() {
        func id(cluster: String = "885e03b7-8211-4d79-916e-e26cf67e2d3b", pool: Int64 = 1, image: String = "1077d6fe84aa") -> DiskID {
            RBDImageInfo(byteCount: 0, features: [], clusterID: cluster, poolID: pool, imageID: image).id
        }
        #expect(id() == DiskID("naa.6f932f81012db66b4adc1c56a0363ade"))
        #expect(Set([id(), id(cluster: "other"), id(pool: 2), id(image: "1077d6fe84ab")]).count == 4)
    }

    @Test func unknownFeaturesAreUnsupported() {
        let features = RBDImageInfo.featureNames(0x10_0105)
        let info = RBDImageInfo(byteCount: 0, features: features, clusterID: "", poolID: 1, imageID: "")
        #expect(info.unsupportedFeatures == ["exclusive-lock", "bit-20"])
    }

    @Test(arguments: ["", "192.0.2.1", "192.0.2.1:0/0"])
    func wholeHostIsNeverBlocklisted(address: String) {
        #expect(throws: CephError.self) { try RADOSConnection.requireNonce(in: address) }
    }

    @Test func unknownKeyTypeIsExplained() {
        let key = Data([2, 0] + [UInt8](repeating: 0, count: 8) + [32, 0] + [UInt8](repeating: 7, count: 32)).base64EncodedString()
        var image = RBDImage(monitors: ["192.0.2.1"], pool: "apus", image: "one", user: "apus", key: Secret(key))
        #expect(image.problem == nil)
        let remedy = RADOSConnection.remedy(forConnectionError: EINVAL, to: image)
        #expect(remedy.contains("aes256k") && remedy.contains("librbd1") && !remedy.contains(key))
        #expect(!RADOSConnection.remedy(forConnectionError: EACCES, to: image).contains("librbd1"))
        image.key = Secret(
            Data([1, 0] + [UInt8](repeating: 0, count: 8) + [16, 0] + [UInt8](repeating: 7, count: 16)).base64EncodedString())
        #expect(!RADOSConnection.remedy(forConnectionError: EINVAL, to: image).contains("type"))
        #expect(RADOSConnection.remedy(forConnectionError: EACCES, to: image).contains("auth_allowed_ciphers"))
    }

    @Test func missingLibraryHasRemedy() {
        let error = #expect(throws: CephError.self) { _ = try CephLibrary.load(file: "librbd-missing.so") }
        #expect(error?.code == ELIBACC)
        #expect(error?.description.contains("apt install librbd1") == true)
    }
}
