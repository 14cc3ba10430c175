import Foundation
import Lab
import LabTesting
import Testing

/// A Samba domain controller or an OpenLDAP server on the SAN host of a lab, with the accounts of the tests.
///
/// `alice` is in `vm-admins` through the nested group `platform`. `bob` and `dora` are in `shop`, and `carl` is in no group.
struct LabDirectory: Sendable {
    enum Kind: String, Sendable { case samba, slapd }

    static let isInstalled = ["/usr/sbin/samba", "/usr/sbin/slapd", "/usr/bin/ldapmodify"]
        .allSatisfy(FileManager.default.isExecutableFile(atPath:))
    static let address = LabNetwork.sanAddress
    static let base = "dc=example,dc=org"
    static let userPassword = "Pässword of 1 user"
    static let bindPassword = "Bind-secret-4711"

    let kind: Kind
    /// Has the files of the server. All hosts of the lab see it.
    let folder = TemporaryPath("directory", in: "/tmp")
    private let lab: Lab
    private let server: RunningCommand

    var caFile: String { folder.path + "/ca.pem" }
    var bindDN: String { kind == .samba ? "reader@example.org" : dn("reader") }
    func dn(_ name: String) -> String { "cn=\(name),ou=lab,\(Self.base)" }

    init(_ kind: Kind, in lab: Lab) async throws {
        (self.kind, self.lab) = (kind, lab)
        let (script, arguments) = (Checkout.url("Lab/directory-server.sh").path, [kind.rawValue, folder.path, Self.address])
        try await lab.san.check([script, "create"] + arguments, seconds: 300)
        server = try lab.san.start(["sh", "-c", #"echo $$ >"$0/pid"; exec "$@""#, folder.path, script, "run"] + arguments, seconds: 1_200)
        try await requireEventually(within: 60, every: 500, "\(kind) does not start.") { try await lab.san.exec(modifying("")).isSuccess }
        try await modify("dn: ou=lab,\(Self.base)\nobjectClass: organizationalUnit\nou: lab")
        try await add(users: ["reader"], password: Self.bindPassword)
        try await add(users: ["alice", "bob", "carl", "dora"])
        try await add(group: "platform", members: ["alice"])
        try await add(group: "vm-admins", members: ["platform"])
        try await add(group: "shop", members: ["bob", "dora"])
    }

    func stop() { server.terminate() }

    /// Makes the server hang while its host still accepts connections, or lets it continue.
    func setFrozen(_ isFrozen: Bool) async throws {
        try await lab.san.check(["sh", "-c", #"kill -\#(isFrozen ? "STOP" : "CONT") "$(cat "$0/pid")""#, folder.path])
    }

    func add(users: [String], password: String = Self.userPassword) async throws {
        let quoted = Data("\"\(password)\"".utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }).base64EncodedString()
        let entries = users.map { name in
            switch kind {
            case .samba:
                "dn: \(dn(name))\nobjectClass: user\nsAMAccountName: \(name)\nunicodePwd:: \(quoted)\nuserAccountControl: 512"
            case .slapd:
                "dn: \(dn(name))\nobjectClass: inetOrgPerson\ncn: \(name)\nsn: \(name)\nuid: \(name)\n"
                    + "userPassword:: \(Data(password.utf8).base64EncodedString())"
            }
        }
        try await modify(entries.joined(separator: "\n\n"))
    }

    func add(group name: String, members: [String]) async throws {
        let kindOfGroup = kind == .samba ? "objectClass: group\nsAMAccountName: \(name)" : "objectClass: groupOfNames\ncn: \(name)"
        try await modify("dn: \(dn(name))\n\(kindOfGroup)" + members.map { "\nmember: \(dn($0))" }.joined())
    }

    func setMembers(of group: String, to members: [String]) async throws { try await replace("member", of: group, with: members.map(dn)) }

    func disable(_ user: String) async throws {
        switch kind {
        case .samba: try await replace("userAccountControl", of: user, with: ["514"])
        case .slapd: try await replace("pwdAccountLockedTime", of: user, with: ["000001010000Z"])
        }
    }

    /// Changes the names with which a user signs in. Only OpenLDAP allows several. The DN stays.
    func rename(_ user: String, to names: String...) async throws {
        try await replace(kind == .samba ? "sAMAccountName" : "uid", of: user, with: names)
    }

    func delete(_ name: String) async throws { try await modify("dn: \(dn(name))\nchangetype: delete") }

    private func replace(_ attribute: String, of name: String, with values: [String]) async throws {
        try await modify("dn: \(dn(name))\nchangetype: modify\nreplace: \(attribute)" + values.map { "\n\(attribute): \($0)" }.joined())
    }

    private func modify(_ ldif: String) async throws { try await lab.san.check(modifying(ldif)) }

    private func modifying(_ ldif: String) -> [String] {
        let administrator = kind == .samba ? "Administrator@example.org" : "cn=admin,\(Self.base)"
        return [
            "sh", "-c", #"printf '%s\n' "$0" | "$@""#, ldif, "env", "LDAPTLS_CACERT=\(caFile)",
            "ldapmodify", "-a", "-x", "-H", "ldaps://\(Self.address)", "-D", administrator, "-w", "Lab-admin-1",
        ]
    }
}
