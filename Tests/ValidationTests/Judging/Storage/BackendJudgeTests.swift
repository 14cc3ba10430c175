import ClusterModel
import Testing
import Validation

@testable import NodeValidation

@Suite("Validation without a SAN")
struct BackendJudgeTests {
    private let volume = BackendFacts(
        disk: GoodDisks.id(9), label: "vms",
        summary: BackendSummary(.rbd(RBDImage(monitors: ["192.0.2.1"], pool: "apus", image: "vms", user: "apus", key: Secret("key")))))

    private func disk(_ transport: String) -> DiskFacts {
        GoodDisks.with(9) { ($0.lun, $0.transport, $0.freeByteCount) = (nil, transport, 4 << 30) }
    }

    @Test("A new node need not see the Ceph volume, and no test writes to it", arguments: [false, true])
    func newNode(hasSAN: Bool) throws {
        let luns = hasSAN ? [GoodDisks.disk(0)] : []
        let facts = GoodDisks.facts(luns + [disk("rbd")], luns) { $0.inventories[GoodDisks.n1]?.storage.backends = [volume] }
        #expect(try GoodDisks.result(StorageCatalogue.sharedDisks, facts).verdict == (hasSAN ? .pass : .notApplicable))
        #expect(try GoodDisks.result(StorageCatalogue.space, facts).verdict == .pass)
        #expect(facts.testableDisks(named: [volume.disk], allEmpty: true) == luns.compactMap(\.id))
        #expect(facts.obstacle(to: volume.disk)?.contains("in use") == true)
    }

    @Test("Internal SAS disks do not block a cluster, but a missing LUN of a SAS array does")
    func sasDisks() throws {
        let disks = (1...2).map { lun in GoodDisks.with(lun) { $0.transport = "sas" } }
        #expect(try GoodDisks.result(StorageCatalogue.sharedDisks, GoodDisks.facts([disks[0]], [disks[1]])).verdict == .warning)
        #expect(try GoodDisks.result(StorageCatalogue.sharedDisks, GoodDisks.facts(disks, [disks[1]])).verdict == .failure)
    }

    @Test("One server needs no shared disk, and its file system is checked")
    func singleServer() throws {
        var local = volume
        local.summary = BackendSummary(.local(LocalDisk(node: GoodDisks.n1, path: "/srv/vms.img")))
        local.condition = BackendCondition(problems: [BackendProblem(.nearlyFull, "Nearly full.", remedy: "Free space.")])
        let facts = GoodDisks.facts([disk("local")], []) {
            $0.subject.nodes = [GoodDisks.n1]
            $0.inventories[GoodDisks.n1]?.storage.backends = [local]
        }
        #expect(try GoodDisks.result(StorageCatalogue.sharedDisks, facts).verdict == .notApplicable)
        #expect(try GoodDisks.result(StorageCatalogue.space, facts).findings.map(\.verdict) == [.pass, .warning])
    }

    @Test("Each access fault is a failure")
    func access() {
        func verdicts(_ image: CephAccessQuestion.Image) -> [Verdict] {
            CephChecks.access(.init(images: [volume.disk: image]), to: [volume], on: GoodDisks.n1).map(\.verdict)
        }
        #expect(verdicts(.init(id: volume.disk)) == [.pass])
        #expect(verdicts(.init(id: DiskID("other"))) == [.failure])
        #expect(verdicts(.init(id: volume.disk, unsupportedFeatures: ["exclusive-lock"])) == [.failure])
        #expect(verdicts(.init(id: volume.disk, problem: "Permission denied.")) == [.failure])
        #expect(CephChecks.access(.init(libraryProblem: "No librbd."), to: [], on: GoodDisks.n2).map(\.verdict) == [.failure])
    }

    @Test("Any write after the fence is a failure", arguments: [(0, 0, Verdict.pass), (1, 0, .failure), (0, 1, .failure)])
    func fencing(late: Int, overwritten: Int, expected: Verdict) {
        let trial = CephFenceTrial.Outcome(fenceMilliseconds: 900, lateWrites: late, overwrittenBlocks: overwritten)
        #expect(CephChecks.fencing(.init(trial: trial), .all).map(\.verdict) == [expected])
    }
}
