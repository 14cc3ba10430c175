import Foundation
import Lab
import Testing

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct TwoSiteLabTests {
    @Test("The site link can be cut, limited and delayed, and `down` removes both sites", .timeLimit(.minutes(3)))
    func link() async throws {
        let description = try LabDescription(prefix: "lts", nodeCount: 1, owner: getpid())
        try await LabBuilder.down(prefix: "lts")
        let lab = try await TwoSiteLab.up(hq: description, dr: description, tools: .find(), nodes: .bare)
        let namespaces = Traces.networkNamespaces(prefix: "lts")
        do { try await injectFaults(lab) } catch { Issue.record(error) }
        #expect(try await LabBuilder.down(prefix: "lts"))
        for prefix in ["lts", "lts-dr"] {
            let traces = Traces(prefix: prefix, networkNamespaces: namespaces)
            #expect(traces.found.isEmpty, "\(traces)")
        }
    }

    private func injectFaults(_ lab: TwoSiteLab) async throws {
        /// The round-trip times in milliseconds on the cluster network and the VM network, for those that respond.
        func ping() async throws -> [Double] {
            var times: [Double] = []
            for (member, address) in [("n1", "10.71.1.1"), ("client", "10.77.255.253")] {
                let output = try await lab.hq.member(member).exec(["busybox", "ping", "-c", "1", "-W", "2", address]).output
                if let time = output.firstMatch(of: /time=([\d.]+)/).flatMap({ Double($0.1) }) { times.append(time) }
            }
            return times
        }
        #expect(try await Set(lab.hq.status().disks.map(\.serial)).isDisjoint(with: lab.dr.status().disks.map(\.serial)))
        #expect(try await ping().count == 2)

        try await lab.link.cut()
        try await lab.link.limit(to: BitRate("10Mbit"))
        try await lab.link.delay(milliseconds: 50)
        #expect(try await ping().isEmpty)
        #expect(try await TwoSiteLab.open(prefix: "lts-dr").link.state().isCut)
        for site in lab.sites { #expect(try await site.switches.exec(["tc", "qdisc", "show", "dev", "link0"]).output.contains("10Mbit")) }

        try await lab.link.restore()
        // A busy host cannot violate a lower bound.
        #expect(try await ping().count { $0 > 90 } == 2)

        try await lab.link.delay(milliseconds: 0)
        try await lab.dr.node("n1").powerOff()
        try await lab.dr.node("n1").powerOn()
        #expect(try await ping().count == 2)
        #expect(lab.hq.switches.processes(named: "link-delay").isEmpty)
    }
}
