import ClusterModel
import SeededRandom
import Testing

@Suite("Directory settings and logins")
struct DirectorySettingsTests {
    static let shop = MachineTag(unchecked: "shop")
    static let settings = DirectorySettings(
        schema: .activeDirectory, servers: ["ldaps://dc1", "ldap://dc2"], baseDN: "dc=example,dc=org", bindDN: "apus@example.org",
        bindPassword: Secret("bind secret"),
        groups: [.init(name: "admins", role: .administrator), .init(name: "shop", role: .operator, tags: [shop])])

    private func changed(_ change: (inout DirectorySettings) -> Void) -> DirectorySettings {
        var settings = Self.settings
        change(&settings)
        return settings
    }

    @Test("Invalid settings are rejected with their cause")
    func invalidSettings() {
        #expect(Self.settings.problem == nil && Self.settings.withoutPassword.problem == nil)
        let cases: [String: DirectorySettings] = [
            "1 to 6": changed { $0.servers = [] }, "only once": changed { $0.servers = ["ldaps://dc1", "LDAPS://DC1:636/"] },
            "A URL with a login": changed { $0.servers = ["ldaps://a:b@dc1"] }, "ldaps://HOST": changed { $0.servers = ["ldapi://x"] },
            "1 to 1024": changed { $0.bindPassword = Secret("") }, "bind account": changed { $0.bindDN = "" },
            "private key": changed { $0.caCertificates = "PRIVATE KEY" }, "PEM": changed { $0.caCertificates = "x" },
            "base DN": changed { $0.baseDN = "example.org" }, "ldap schema": changed { $0.userAttribute = "uid" },
            "attribute name": changed { ($0.schema, $0.userAttribute) = (.ldap, "uid=*") },
            "one LDAP filter": changed { $0.userFilter = "(a=b))(|(c=d)" }, "64 groups": changed { $0.groups = [] },
            "cannot be limited": changed { $0.groups[0].tags = [Self.shop] }, "5 seconds": changed { $0.checkIntervalSeconds = 0 },
            "twice": changed { $0.gracePeriodSeconds = 59 }, "24 hours": changed { $0.gracePeriodSeconds = .max },
        ]
        for (cause, settings) in cases { #expect(settings.problem?.contains(cause) == true, "\(cause)") }
    }

    @Test("The stored password is not sent to another server or account")
    func storedPassword() {
        func isKept(_ change: (inout DirectorySettings) -> Void) -> Bool {
            changed(change).withoutPassword.keepingPassword(of: Self.settings).bindPassword != nil
        }
        #expect(isKept { $0.servers = ["ldaps://DC1:636"] } && isKept { $0.groups.removeLast() })
        #expect(!isKept { $0.servers.append("ldaps://dc3") } && !isKept { $0.bindDN = "other@example.org" })
    }

    @Test("All spellings of a login have the same short name", arguments: ["anna", "ANNA", "Anna@example.org", "EXAMPLE\\anna"])
    func spellings(text: String) { #expect(DirectoryLogin(text)?.shortName == "anna") }

    @Test("An accepted login has only plain characters, and an accepted URL parses again", arguments: UInt64(0)..<10)
    func randomText(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let parts = ["a", "B", "1", ".", "@", "\\", "*", ")", " ", "\0", "ü", ":", "636", "[::1]", "/"]
        var (logins, servers) = (0, 0)
        for _ in 0..<150 {
            let text = (0..<random.below(4)).compactMap { _ in random.pick(parts) }.joined()
            if let login = DirectoryLogin(text) {
                logins += 1
                #expect((login.name.rawValue + (login.domain ?? "")).allSatisfy("ab136.@".contains), "\(text)")
            }
            if let server = DirectoryServer("ldaps://" + text) {
                servers += 1
                #expect(DirectoryServer(server.description) == server)
            }
        }
        #expect(logins > 0 && servers > 0)
    }
}
