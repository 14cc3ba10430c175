import ClusterModel
import Foundation
import Yams

/// cloud-init tells nobody outside of the guest what it did not understand, and a guest that nobody can log in to cannot be asked. So what
/// can be known before is told here.
extension DefinitionRules {
    /// Of all texts together. More than this the guest can fetch by itself.
    public static let maximumCloudInitByteCount = 24_576

    static func cloudInitProblems(in definition: VMDefinition) -> [DefinitionProblem] {
        guard let cloudInit = definition.cloudInit else { return [] }
        var problems: [DefinitionProblem] = []
        func add(_ field: String, _ message: String?) {
            if let message { problems.append(DefinitionProblem(field: "cloudInit" + field, message: message)) }
        }
        let texts = cloudInit.sshKeys + [cloudInit.userData, cloudInit.network].compactMap(\.self)
        let byteCount = texts.reduce(0) { $0 + $1.utf8.count }
        guard byteCount <= maximumCloudInitByteCount else {
            add(
                "",
                """
                has \(byteCount) bytes of keys, userData and network, but the limit is \(maximumCloudInitByteCount). To have the \
                guest download larger userData, write #include with a URL on the next line.
                """)
            return problems
        }
        add(".instanceID", cloudInit.instanceID.flatMap(instanceIDProblem))
        add(".user", cloudInit.user.flatMap(userProblem))
        add(".passwordHash", cloudInit.passwordHash.flatMap { hashProblem($0, user: cloudInit.user) })
        for problem in cloudInit.sshKeys.lazy.compactMap(keyProblem).prefix(20) { add(".keys", problem) }
        add(
            ".userData",
            cloudInit.userData.flatMap { userDataProblem($0, needsDefaultUser: cloudInit.user == nil && !cloudInit.sshKeys.isEmpty) })
        add(".network", cloudInit.network.flatMap { networkProblem($0, adapters: definition.interfaces) })
        return problems
    }

    /// The forms of OpenSSH, PEM and PuTTY.
    package static func holdsPrivateKey(_ text: String) -> Bool {
        text.contains("PRIVATE KEY-----") || text.contains("PuTTY-User-Key-File-")
    }

    /// cloud-init uses the ID as the name of a directory.
    private static func instanceIDProblem(_ id: String) -> String? {
        id.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,127}/) != nil
            ? nil : "\(quoted(id)) is not a valid instance ID. Use the output of `cloud-init query instance_id` in the guest."
    }

    /// What Debian's `adduser` takes.
    private static func userProblem(_ user: String) -> String? {
        if user.wholeMatch(of: /[a-z_][a-z0-9_-]{0,31}/) != nil { return nil }
        return
            """
            \(quoted(user)) is not a valid account name. Use 1 to 32 lowercase letters, digits, hyphens and underscores, starting \
            with a letter.
            """
    }

    /// crypt(5), without the methods that it calls too weak. The text is not repeated: it may be the password itself.
    private static func hashProblem(_ hash: String, user: String?) -> String? {
        if user == nil { return "requires an account name. Also set `user`." }
        if hash.utf8.count <= 400, hash.wholeMatch(of: /\$(y|gy|7|2[aby]|6|5)\$[.\/0-9A-Za-z$,=+-]{20,}/) != nil { return nil }
        return """
            is not a password hash. Anyone who can view the VM can read this field, so never enter the password itself. Create a \
            hash with `openssl passwd -6`.
            """
    }

    private static func keyProblem(_ key: String) -> String? {
        if holdsPrivateKey(key) {
            return "is a private key. Do not share it. Use the public key from the .pub file instead."
        }
        let types = [
            "ssh-ed25519", "ssh-rsa", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "sk-ssh-ed25519@openssh.com",
            "sk-ecdsa-sha2-nistp256@openssh.com",
        ]
        let words = key.split(separator: " ")
        // Options may stand before the type (sshd(8), "AUTHORIZED_KEYS FILE FORMAT").
        guard !hasControlCharacters(key), let place = words.firstIndex(where: { types.contains(String($0)) }) else {
            return "\(quoted(key)) is not a public SSH key. A key starts with its type, as in \"ssh-ed25519 AAAA... name\"."
        }
        guard words.count > place + 1, isWhole(String(words[place + 1]), type: String(words[place])) else {
            return "\(quoted(key)) is not a complete SSH key. Copy it again, as one line."
        }
        return nil
    }

    /// RFC 4253 section 6.6: the type again, then numbers, each with its length before it (RFC 4251 section 5).
    private static func isWhole(_ encoded: String, type: String) -> Bool {
        guard let data = Data(base64Encoded: encoded) else { return false }
        var rest = Array(data)[...]
        var fields: [ArraySlice<UInt8>] = []
        while rest.count >= 4 {
            let length = rest.prefix(4).reduce(0) { $0 << 8 | Int($1) }
            rest = rest.dropFirst(4)
            guard length <= rest.count else { return false }
            fields.append(rest.prefix(length))
            rest = rest.dropFirst(length)
        }
        return rest.isEmpty && fields.count >= 2 && fields[0].elementsEqual(type.utf8)
    }

    /// - Parameter needsDefaultUser: There are keys for the image's own user.
    private static func userDataProblem(_ text: String, needsDefaultUser: Bool) -> String? {
        if let problem = textProblem(text) { return problem }
        // As cloud-init tells them apart (`cloudinit/handlers`, `cloudinit/user_data.py`): else it ignores the text.
        let start = text.drop(while: \.isWhitespace).prefix(40).lowercased()
        let isMessage = text.prefix(4_096).lowercased().contains("mime-version:")
        let kinds = ["#cloud-config", "#!", "#include", "#cloud-boothook", "#part-handler", "## template: jinja"]
        guard isMessage || kinds.contains(where: start.hasPrefix) else {
            let line = text.split(whereSeparator: \.isNewline).first ?? ""
            return """
                starts with \(quoted(String(line))), which cloud-init does not recognize. The first line must be #cloud-config, or \
                an interpreter such as #!/bin/sh.
                """
        }
        let isConfiguration = !isMessage && start.hasPrefix("#cloud-config") && !start.hasPrefix("#cloud-config-")
        // Anchors are good here, but with many of them reading would take too long.
        guard isConfiguration, !EmbeddedYAML.hasManyAliases(text) else { return nil }
        return EmbeddedYAML.problem(in: text) { root in
            guard needsDefaultUser, let root, root["user"] == nil, let users = root["users"], !hasDefault(users) else { return nil }
            return
                """
                lists users without \"default\" (the image's default user), so no account would get the SSH keys. Add \"- default\" \
                to users, or set cloudInit.user.
                """
        }
    }

    private static func hasDefault(_ users: Node) -> Bool {
        switch users {
        case .sequence(let list): list.contains { ($0.scalar ?? $0["name"]?.scalar)?.string == "default" }
        case .mapping: users["default"] != nil
        default: users.scalar?.string.contains("default") == true
        }
    }

    private static func networkProblem(_ text: String, adapters: [VMInterface]) -> String? {
        textProblem(text)
            ?? EmbeddedYAML.problem(in: text) { root in
                if root.map(EmbeddedYAML.hasAnchor) == true { return EmbeddedYAML.anchorProblem }
                let fields = root?["network"] ?? root  // as cloud-init takes it, too
                let isKnown = ["1", "2"].contains(fields?["version"]?.scalar?.string) || fields?["config"]?.scalar?.string == "disabled"
                guard let fields, isKnown else {
                    return "has no version. Specify version: 2 with ethernets (netplan format), or version: 1 with config."
                }
                guard let unknown = unknownAddress(in: fields, adapters: adapters) else { return nil }
                return "\(quoted(unknown)) is neither a MAC address nor the name of a network adapter of the VM."
            }
    }

    /// The first `macaddress` (version 2) or `mac_address` (version 1) that no adapter and no card can have.
    private static func unknownAddress(in node: Node, adapters: [VMInterface]) -> String? {
        switch node {
        case .sequence(let sequence): return sequence.lazy.compactMap { unknownAddress(in: $0, adapters: adapters) }.first
        case .mapping(let mapping):
            for (key, value) in mapping {
                if let text = value.scalar?.string, ["macaddress", "mac_address"].contains(key.scalar?.string) {
                    if MACAddress(text) == nil, !adapters.contains(where: { $0.name == text }) { return text }
                } else if let unknown = unknownAddress(in: value, adapters: adapters) {
                    return unknown
                }
            }
            return nil
        default: return nil
        }
    }

    private static func textProblem(_ text: String) -> String? {
        if holdsPrivateKey(text) {
            return "contains a private key, which anyone who can view the VM can read. Generate or download the key in the guest instead."
        }
        return hasControlCharacters(text) ? "contains a control character. Use printable text with Unix (LF) line endings." : nil
    }

    private static func hasControlCharacters(_ text: String) -> Bool {
        text.unicodeScalars.contains { $0.properties.generalCategory == .control && $0 != "\n" && $0 != "\t" }
    }
}
