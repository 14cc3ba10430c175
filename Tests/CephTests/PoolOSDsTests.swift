import Foundation
import Testing

@testable import Ceph

@Suite struct PoolOSDsTests {
    /// osd.0 to osd.3 are hard disks, and osd.4 is an SSD. osd.1 is down, osd.2 is out, and osd.3 has no weight.
    private let map = Data(
        """
        {"buckets":[{"id":-1,"items":[{"id":-2,"weight":9},{"id":-3,"weight":9}]},
          {"id":-2,"items":[{"id":0,"weight":3},{"id":1,"weight":3},{"id":2,"weight":3}]},
          {"id":-3,"items":[{"id":3,"weight":0},{"id":4,"weight":9}]},
          {"id":-4,"items":[{"id":-5,"weight":9}]},{"id":-5,"items":[{"id":4,"weight":9}]}],
         "rules":[{"rule_name":"all","steps":[{"op":"take","item":-1},{"op":"chooseleaf_firstn","num":0,"type":"host"},{"op":"emit"}]},
          {"rule_name":"ssd","steps":[{"op":"take","item":-4,"item_name":"default~ssd"},{"op":"emit"}]}]}
        """.utf8)
    private let tree = Data(
        """
        {"nodes":[{"id":-1},{"id":0,"status":"up","reweight":1},{"id":1,"status":"down","reweight":1},{"id":2,"status":"up","reweight":0},
          {"id":3,"status":"up","reweight":1},{"id":4,"status":"up","reweight":0.5}],"stray":[]}
        """.utf8)

    @Test func ruleSelectsActiveOSDs() throws {
        #expect(try PoolOSDs.active(rule: "all", crushDump: map, tree: tree) == [0, 4])
        #expect(try PoolOSDs.active(rule: "ssd", crushDump: map, tree: tree) == [4])
        #expect(throws: CephError.self) { try PoolOSDs.active(rule: "other", crushDump: map, tree: tree) }
    }

    @Test func truncatedOutputIsAnError() {
        for count in 0..<map.count {
            #expect(throws: CephError.self) { try PoolOSDs.active(rule: "all", crushDump: map.prefix(count), tree: tree) }
        }
    }
}
