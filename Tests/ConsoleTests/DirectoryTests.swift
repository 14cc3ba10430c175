import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// Sign-in with the accounts of a real Samba domain controller and a real OpenLDAP server.
@Suite(
    .serialized, .enabled(if: geteuid() == 0, "The lab needs root."),
    .enabled(if: LabDirectory.isInstalled, "Needs Samba and slapd, which `make test ALL=1` installs."))
struct DirectoryTests {
    @Test("Active Directory groups grant roles, and changes in the domain revoke access", .timeLimit(.minutes(15)))
    func activeDirectory() async throws {
        try await DirectoryScenario.run(.samba) { scenario in
            try await scenario.configureInConsole()
            try await scenario.rejectBadSettings()
            for login in ["ALICE", "alice@example.org", "EXAMPLE\\alice"] { try await scenario.signIn(login, as: "alice") }
            #expect(try await scenario.stage.postSignIn("OTHER\\alice", password: LabDirectory.userPassword).status == 403)
            try await scenario.checkSignIns()
            try await scenario.leaveGroup()
            try await scenario.changeAccounts()
            try await scenario.checkSecrecy()
        }
    }

    @Test("LDAP groups grant roles, and local users can sign in while the server hangs", .timeLimit(.minutes(15)))
    func openLDAP() async throws {
        try await DirectoryScenario.run(.slapd) { scenario in
            try await scenario.configureInShell()
            try await scenario.rejectBadSettings()
            try await scenario.checkSignIns()
            try await scenario.checkSecondName()
            try await scenario.checkManyUsers()
            try await scenario.hang()
            try await scenario.changeAccounts()
            try await scenario.checkSecrecy()
            try await scenario.remove()
        }
    }
}

/// The steps of the tests, in a cluster with two nodes.
private struct DirectoryScenario {
    let stage: ConsoleStage
    let directory: LabDirectory
    private var browser: Browser { stage.browser }
    private var passwordFile: String { directory.folder.path + "/password" }

    static func run(_ kind: LabDirectory.Kind, _ body: @Sendable (DirectoryScenario) async throws -> Void) async throws {
        try await ConsoleStage.withCluster(nodes: 2, volume: kind == .samba ? "csv1" : nil, seconds: 900) { stage, _ in
            let scenario = DirectoryScenario(stage: stage, directory: try await LabDirectory(kind, in: stage.lab))
            defer { scenario.directory.stop() }
            try (LabDirectory.bindPassword + "\n").write(toFile: scenario.passwordFile, atomically: false, encoding: .utf8)
            try await body(scenario)
        }
    }

    func configureInConsole() async throws {
        try await browser.look(.desk, .light)
        try await stage.visit("directory")
        try await browser.click(.link, "Connect a directory…")
        let fields = [
            "Server URLs": "ldaps://\(LabDirectory.address)", "Base DN": LabDirectory.base, "Bind account": directory.bindDN,
            "Bind password": LabDirectory.bindPassword, "CA certificates": try String(contentsOfFile: directory.caFile, encoding: .utf8),
        ]
        for (label, text) in fields { try await browser.write(text.replacing("\n", with: Browser.Key.enter.rawValue), into: label) }
        try await browser.click(.button, "Next")
        try await browser.write("vm-admins", into: "Group 1")
        try await browser.choose("Administrator", from: "Role 1")
        try await browser.click(.button, "Add group")
        try await browser.write("shop", into: "Group 2")
        try await browser.choose("Operator", from: "Role 2")
        try await browser.write("shop", into: "Tags 2")
        try await browser.picture("directory groups")
        try await browser.click(.button, "Next")
        try await browser.write("5", into: "Check interval")
        try await browser.click(.button, "Test and save")
        try await browser.see(row: "shop", "Operator", "Limited to VMs with the tag shop")
        try await browser.click(.button, "Test directory…")
        try await browser.write("alice", into: "User (optional)")
        try await browser.press(.enter)
        try await browser.see("alice gets the role administrator, as a member of vm-admins.")
        try await browser.picture("directory")
    }

    /// Uses StartTLS, and names one group by its DN.
    func configureInShell() async throws {
        try await apus(
            "user directory set --schema ldap --server ldap://\(LabDirectory.address) --base-dn \(LabDirectory.base) "
                + "--bind-dn \(directory.bindDN) --bind-password-file \(passwordFile) --ca-file \(directory.caFile) "
                + "--group vm-admins=administrator --group \(directory.dn("shop"))=operator:shop --check-interval 5s",
            prints: "tested and saved")
        try await apus("user directory test bob", prints: "bob gets the role operator for VMs with the tag shop")
    }

    func rejectBadSettings() async throws {
        let before = try await stage.client("n1").call(Endpoints.directory).revision
        let (set, password) = ("user directory set", "--bind-password-file \(passwordFile)")
        let relay = try stage.node("n1").start(["socat", "TCP-LISTEN:6636,bind=127.0.0.1,fork", "TCP:\(LabDirectory.address):636"])
        defer { relay.terminate() }
        let cases = [
            ("\(set) --ca-file ''", "TLS failed"), ("\(set) --server ldaps://\(LabDirectory.address):389 \(password)", "TLS failed"),
            ("\(set) --server ldaps://\(LabDirectory.address):1", "Specify the password"),
            ("\(set) --server ldaps://\(LabDirectory.address):1 \(password)", "Connection refused"),
            ("\(set) --server ldaps://127.0.0.1:6636 \(password)", "does not match"),
            ("echo wrong | apus \(set) --bind-password-file -", "rejected the bind account"),
            ("\(set) --base-dn ou=typo,\(LabDirectory.base)", "Check the base DN"),
            ("\(set) --user-filter '(typo)'", "not a valid LDAP filter"),
            ("\(set) --group '*=reader'", "Group * was not found"), ("user directory test carl", "in no group that has a role"),
        ]
        for (arguments, message) in cases { try await apus(arguments, succeeds: false, prints: message) }
        #expect(try await stage.client("n1").call(Endpoints.directory).revision == before)
    }

    /// Also adds a first server that does not work, which the remaining steps must skip.
    func checkSignIns() async throws {
        let servers = "--server ldaps://\(LabDirectory.address):1 --server ldap://\(LabDirectory.address)"
        try await apus("user directory set \(servers) --bind-password-file \(passwordFile) --force", prints: "saved without a test")
        let good = LabDirectory.userPassword
        for (user, password) in [("bob", ""), ("bob", "wrong"), ("bob", good + "\0"), ("carl", good), ("b*", good), ("bob)(cn=*", good)] {
            let reply = try await stage.postSignIn(user, password: password)
            #expect(reply.status == 403 && reply.text.contains("The user name or the password is wrong."), "\(user): \(reply.text)")
        }
        #expect(try await stage.get("users", with: signIn("alice")).status == 200)
        #expect(try await stage.get("users", with: signIn("bob", at: "n2"), at: "n2").status == 403)
        let bob = try #require(try await stage.client("n2").call(Endpoints.users).first { $0.name.rawValue == "bob" })
        #expect(bob.role == .operator && bob.tags == [MachineTag(unchecked: "shop")] && bob.signsInWithDirectory == true)
        try await apus("user role bob administrator", succeeds: false, prints: "is a directory user")
    }

    /// A user who leaves a nested group loses the session, the API token, an event stream and a serial console.
    func leaveGroup() async throws {
        let vm = try #require(try await stage.idleMachines(1).first)
        let (session, token) = (try await signIn("alice"), try await token(of: "alice"))
        let events = directory.folder.path + "/events"
        let follow = try stage.curl("cluster/events/0/follow", ["--header", token, "--output", events], at: "n2")
        let stream = try stage.lab.client.start(follow, seconds: 180)
        try await requireEventually(within: 60) {
            (try? String(contentsOfFile: events, encoding: .utf8))?.contains("directory-set") == true
        }
        try await browser.forgetCookies()
        try await stage.visit("users", as: UserName("alice"), password: LabDirectory.userPassword)
        try await browser.see(row: "bob", "Operator", "Directory")
        try #require(try await browser.value("Boolean(window.serial = new WebSocket(`wss://${location.host}/v1/machines/\(vm)/serial`))"))
        try await browser.wait(until: "the serial console is open", "serial.readyState === WebSocket.OPEN")

        try await directory.setMembers(of: "platform", to: ["carl"])
        try await browser.wait(until: "the serial console is closed", within: .seconds(60), "serial.readyState === WebSocket.CLOSED")
        try await browser.see("The account is in no group that has a role.")
        #expect(try await stream.result().code != 124, "The event stream stayed open until its time limit.")
        try await expectRejection(of: token, because: "in no group")
        try await apus("user list", prints: "directory (no access)")
        try await requireEventually(within: 60, every: 500) { try await run("apus events").output.contains("alice lost access") }

        try await directory.setMembers(of: "platform", to: ["alice"])
        try await requireEventually(within: 60, every: 500) { try await stage.get("machines", with: token).status == 200 }
        #expect(try await stage.get("machines", with: session).status == 401, "A revoked session must not return.")
    }

    /// Renames one account, recreates it, and disables another.
    func changeAccounts() async throws {
        try await signIn("dora")
        let (bob, dora) = (try await token(of: "bob"), try await token(of: "dora"))
        try await directory.rename("dora", to: "doris")
        try await directory.disable("bob")
        try await expectRejection(of: bob, because: "disabled")
        #expect(try await stage.postSignIn("bob", password: LabDirectory.userPassword).status == 403)
        try await requireEventually(within: 60, every: 500) { try await run("apus user list").output.contains("doris") }
        #expect(try await stage.get("machines", with: dora).status == 200)

        try await directory.delete("dora")
        try await directory.add(users: ["doris"])
        try await directory.setMembers(of: "shop", to: ["doris"])
        try await expectRejection(of: dora, because: "not found")
        try await signIn("doris")
        try await expectRejection(of: dora, because: "not valid")
    }

    /// An account with the name of another account as its second name must not replace that account's user.
    func checkSecondName() async throws {
        let session = try await signIn("alice")
        try await directory.rename("dora", to: "dora", "alice")
        #expect(try await stage.postSignIn("dora", password: LabDirectory.userPassword).status == 403)
        try await apus("user directory test dora", succeeds: false, prints: "Several accounts match alice")
        #expect(try await stage.get("users", with: session).status == 200)
        try await directory.rename("dora", to: "dora", "zed")
        try await signIn("zed", as: "dora")
        try await directory.rename("dora", to: "dora")
    }

    /// More users than one search of a check requests.
    func checkManyUsers() async throws {
        let names = (1...70).map { "user\($0)" }
        try await directory.add(users: names)
        try await directory.add(group: "staff", members: names)
        try await apus("user directory set --group staff=reader", prints: "staff")
        for name in names { try await signIn(name) }
        try await directory.setMembers(of: "staff", to: ["user1"])
        try await requireEventually(within: 90, every: 500) {
            let users = try await stage.client("n2").call(Endpoints.users)
            return Set(users.filter { $0.accessProblem?.contains("no group") == true }.map(\.name.rawValue)) == Set(names.dropFirst())
        }
    }

    func hang() async throws {
        let token = try await token(of: "alice")
        try await directory.setFrozen(true)
        let refused = try await stage.postSignIn("alice", password: LabDirectory.userPassword)
        #expect(refused.text.contains("The directory is not available") && !refused.text.contains(LabDirectory.address))
        #expect(try await stage.get("machines", with: token).status == 200, "The grace period has not ended.")
        try await apus("user directory set --grace-period 10s --force", prints: "10 s")
        try await expectRejection(of: token, because: "cannot verify the account")
        let local = try await stage.postSignIn(ConsoleStage.user.rawValue, password: ConsoleStage.password)
        #expect(try await stage.get("users", with: local.session).status == 200)
        try await requireEventually(within: 90, every: 500) { try await run("apus user directory show").output.contains("Problem on n2") }

        try await directory.setFrozen(false)
        try await apus("user directory set --grace-period 5m", prints: "300 s")
        try await requireEventually(within: 60, every: 500) { try await !run("apus user directory show").output.contains("Problem") }
        #expect(try await stage.get("machines", with: token).status == 200)
    }

    func checkSecrecy() async throws {
        let (bundle, backup) = (directory.folder.path + "/bundle.tar.gz", directory.folder.path + "/backup.json")
        let output = try await run(
            "apus user directory show --json; apus user directory test --json || :; apus events --json; apus audit --json; "
                + "apus cluster backup \(backup); cat \(backup); apus support bundle \(bundle); tar -xzOf \(bundle)")
        try #require(output.isSuccess, "\(output.errors)")
        let logs = try stage.lab.nodes.map { try String(contentsOfFile: $0.serviceLog, encoding: .utf8) }.joined()
        #expect(output.output.contains(directory.bindDN) && logs.contains("/v1/cluster/directory"))
        for secret in [LabDirectory.bindPassword, LabDirectory.userPassword] {
            let isRevealed = (output.output + output.errors + logs).contains(secret)
            #expect(!isRevealed)
        }
    }

    func remove() async throws {
        let session = try await signIn("alice")
        try await apus("user directory remove --yes", prints: "were removed")
        #expect(try await stage.client("n1").call(Endpoints.users).map(\.name) == [ConsoleStage.user])
        #expect(try await stage.get("machines", with: session).status == 401)
    }

    /// Returns the header of the session.
    @discardableResult
    func signIn(_ login: String, as name: String? = nil, at node: String = "n1") async throws -> String {
        let reply = try await stage.postSignIn(login, password: LabDirectory.userPassword, at: node)
        try #require(reply.status == 200 && reply.text.contains("\"\(name ?? login)\""), "\(login): \(reply.text)")
        return try reply.session
    }

    /// Returns the header of a new API token, when both nodes accept it.
    private func token(of user: String) async throws -> String {
        let request = AccessTokenRequest(label: TokenLabel(unchecked: "test"))
        let token = try await stage.client("n1").call(Endpoints.makeAccessToken, UserName(user), body: request).token
        let header = "Authorization: Bearer \(token.exposed)"
        for node in ["n1", "n2"] {
            try await requireEventually(within: 30, every: 500) { try await stage.get("machines", with: header, at: node).status == 200 }
        }
        return header
    }

    private func expectRejection(of header: String, because reason: String) async throws {
        for node in ["n1", "n2"] {
            try await requireEventually(within: 60, every: 500, "\(node) does not report: \(reason)") {
                let reply = try await stage.get("machines", with: header, at: node)
                return reply.status == 401 && reply.text.contains(reason)
            }
        }
    }

    /// - Parameter arguments: The arguments of `apus`, or a pipeline that contains the command.
    private func apus(_ arguments: String, succeeds: Bool = true, prints text: String) async throws {
        let result = try await run(arguments.contains("| apus") ? arguments : "apus " + arguments)
        let output = result.output + result.errors
        #expect(result.isSuccess == succeeds && output.contains(text), "\(arguments): \(output)")
    }

    private func run(_ script: String) async throws -> CommandResult {
        let programs = URL(filePath: try LabTools.find().apusd).deletingLastPathComponent().path
        return try await stage.node("n1").exec(["bash", "-ec", "exec </dev/null; PATH=\(programs):$PATH; \(script)"], seconds: 240)
    }
}
