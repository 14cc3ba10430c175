import Foundation
import Testing

@testable import ClusterTesting
@testable import Lab

/// Runs the long tests of the OpenTofu provider, each with its own two-node cluster. `EverydayTests` runs the short one.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .enabled(if: ShellLab.hasOpenTofu, "OpenTofu is not installed."))
struct OpenTofuTests {
    @Test("the manual's example creates three VMs, and a failover is not drift", .timeLimit(.minutes(15)))
    func manual() async throws { try await ShellLab.with { try await $0.testOpenTofu("manual") } }

    @Test("plans show restarts and detached disks, imports are complete, and foreign objects are safe", .timeLimit(.minutes(15)))
    func changes() async throws { try await ShellLab.with { try await $0.testOpenTofu("changes") } }

    @Test("an interrupted apply can be repeated, and continues on another node", .timeLimit(.minutes(15)))
    func interruptions() async throws { try await ShellLab.with { try await $0.testOpenTofu("interruptions") } }

    @Test("a VM with any field can be imported without a change", .timeLimit(.minutes(15)))
    func fields() async throws { try await ShellLab.with { try await $0.testOpenTofu("fields") } }

    @Test("a rule set is created before the VM that names it", .timeLimit(.minutes(15)))
    func firewall() async throws { try await ShellLab.with { try await $0.testOpenTofu("firewall") } }

    @Test("a plan that succeeds can be applied", .timeLimit(.minutes(15)))
    func plans() async throws { try await ShellLab.with { try await $0.testOpenTofu("plans") } }

    @Test("changes outside OpenTofu do not block a destroy", .timeLimit(.minutes(15)))
    func destroy() async throws { try await ShellLab.with { try await $0.testOpenTofu("destroy") } }

    @Test("names as typed and rule comments give a stable plan", .timeLimit(.minutes(15)))
    func names() async throws { try await ShellLab.with { try await $0.testOpenTofu("names") } }

    @Test("one configuration manages 100 VMs", .timeLimit(.minutes(15)))
    func scale() async throws { try await ShellLab.with { try await $0.testOpenTofu("scale") } }
}

extension ShellLab {
    /// `Lab/setup.sh` installs OpenTofu if the host has micromamba.
    static let hasOpenTofu = FileManager.default.isExecutableFile(atPath: "/var/cache/apus-lab/opentofu/bin/tofu")

    /// Runs `OpenTofu/tests/test_NAME.py` against this lab.
    func testOpenTofu(_ name: String) async throws {
        // The test runner finds the inputs of a test in its calls of `Checkout.url`.
        let inputs = [
            Checkout.url("Docs/opentofu.md"), Checkout.url("Docs/vm-definitions.md"), Checkout.url("Tests/ApplyTests/fields.yaml"),
        ]
        try #require(inputs.allSatisfy { FileManager.default.fileExists(atPath: $0.path) })
        let script = """
            export APUS_PREFIX=\(labPrefix.own) APUS_LAB=\(try LabTools.find().scripts)
            cd \(Checkout.url("OpenTofu").path)
            exec python3 -B -m unittest tests.test_\(name)
            """
        let result = try await Command.run(try words(script), seconds: 840)
        #expect(result.isSuccess, "\(result.errors)\(result.output)")
    }
}
