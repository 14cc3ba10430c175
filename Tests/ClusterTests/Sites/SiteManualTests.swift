import Foundation
import Lab
import Testing

/// Runs the commands of the tutorial and of the runbook in Docs/second-site.md.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteManualTests {
    private static let page = URL(filePath: #filePath).appending(path: "../../../../Docs/second-site.md").standardized

    @Test("The manual leads from pairing through a disaster and back", .timeLimit(.minutes(15)))
    func tutorialAndRunbook() async throws {
        let lines = try String(contentsOf: Self.page, encoding: .utf8).split(separator: "\n")
        try await TwoSites.run(quota: nil) { sites in
            let guest = try await sites.guest(1)
            var token = ""
            var writtenAtSecondSite: UInt64?
            for line in lines where line.hasPrefix("    hq# apus ") || line.hasPrefix("    dr# apus ") {
                var command = String(line.dropFirst("    hq# apus ".count)).replacing("TOKEN", with: token)
                switch command {
                case "replica failover --all --plan": try await sites.hq.powerOff()
                case "replica failover --all": command += " --yes"
                case "replica failback --all":
                    try await sites.hq.powerOn()
                    writtenAtSecondSite = try await guest.waitForWrites(at: sites.dr)
                    #expect(guest.processes(at: sites.hq).isEmpty)
                default: break
                }
                let output = try await (line.hasPrefix("    hq#") ? sites.hq : sites.dr).apus(command)
                if command.hasPrefix("site token") { token = output } else { print("\(line)\n\(output)") }
            }
            let written = try #require(writtenAtSecondSite, "The runbook has no failback.")
            #expect(try await guest.waitForWrites(at: sites.hq) > written)
            try await sites.hq.apus("replica sync web1")
            #expect(try await guest.verifyPoint(at: sites.dr).last > written)
            #expect(guest.processes(at: sites.dr).isEmpty)
        }
    }
}
