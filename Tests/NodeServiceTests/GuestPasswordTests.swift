import ClusterModel
import Testing

@testable import NodeUsers

@Suite("Passwords of guest accounts")
struct GuestPasswordTests {
    @Test("A hash matches that of openssl passwd -6")
    func knownHash() throws {
        let hash = "$6$apus$X8/pbfUnzq3V3s0iFFHZNAJqUSvl13I.3IfEXtvUB/l6eywYVHCOwgpaHm7OeNyzJJFYBa4.Bh0D/fVUcbVvb0"
        #expect(try GuestPassword.hash(Secret("first cluster"), setting: "$6$apus$") == hash)
    }

    @Test("Each hash has its own salt, and verifies its password")
    func salted() throws {
        let password = Secret(" päss 'wörd' ")
        let hash = try GuestPassword.hash(password)
        #expect(try hash.hasPrefix("$6$rounds=") && GuestPassword.hash(password, setting: hash) == hash)
        #expect(try GuestPassword.hash(password) != hash)
    }

    @Test(
        "A password that libcrypt would truncate or reject is invalid", arguments: ["", "a\0b", "a\nb", String(repeating: "ä", count: 129)])
    func invalid(password: String) { #expect(GuestPassword.problem(with: Secret(password)) != nil) }
}
