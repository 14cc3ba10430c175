// Every node applies the same command with these checks, so they look at bytes alone: how a library reads an address may change with its version.

extension NotificationReceiver {
    /// What is wrong with it, and how it is right; nil when nothing is.
    public var mistake: String? {
        switch channel {
        case .webhook(let webhook): webhook.mistake
        case .mail(let settings): settings.mistake
        }
    }
}

extension Webhook {
    fileprivate var mistake: String? {
        let example = "Example: https://example.com/apus."
        guard let scheme = ["https://", "http://"].first(where: { url.hasPrefix($0) }), url.utf8.count <= 2_048 else {
            return "The webhook URL must start with https:// or http:// and have at most 2048 bytes. \(example)"
        }
        guard url.utf8.allSatisfy({ (0x21...0x7e).contains($0) && !#""<>\^`{|}#"#.utf8.contains($0) }) else {
            return "The webhook URL contains invalid characters. Encode them as %XX. \(example)"
        }
        let authority = url.dropFirst(scheme.count).prefix { $0 != "/" && $0 != "?" }
        if authority.contains("@") { return "The webhook URL must not contain a password, because the URL is displayed." }
        guard isHostAndPort(authority) else { return "\"\(authority)\" in the URL is not a valid host or host:port. \(example)" }
        if let secret, !secret.exposed.isOneLine {
            return "The secret must be one line of at most 1024 bytes, without leading or trailing spaces."
        }
        return nil
    }
}

extension MailSettings {
    fileprivate var mistake: String? {
        guard server.isHost else { return "\"\(server)\" is not a valid mail server. Specify a host name or an IP address." }
        guard (1...65_535).contains(port) else { return "The port must be between 1 and 65535, not \(port)." }
        guard (1...20).contains(recipients.count) else { return "Specify 1 to 20 recipients, not \(recipients.count)." }
        if let wrong = ([sender] + recipients).first(where: { !$0.isMailAddress }) {
            return "\"\(wrong)\" is not a valid email address. Example: anna@example.com."
        }
        guard (user == nil) == (password == nil) else { return "Specify both a user and a password for the mail server, or neither." }
        guard let user, let password else { return nil }
        // In the protocol below, a colon ends the name.
        guard user.isOneLine, !user.utf8.contains(UInt8(ascii: ":")), password.exposed.isOneLine else {
            return "The user and the password must each be one line of at most 1024 bytes, without leading or trailing spaces. "
                + "The user must not contain a colon."
        }
        if encryption == .none { return "A password requires an encrypted connection. Use starttls or tls." }
        return nil
    }
}

/// `example.com`, `192.0.2.1:8080` or `[2001:db8::1]:8080`.
private func isHostAndPort(_ text: Substring) -> Bool {
    let isBracketed = text.hasPrefix("[")
    guard let end = isBracketed ? text.firstIndex(of: "]") : text.firstIndex(of: ":") ?? text.endIndex else { return false }
    let host = isBracketed ? text[..<end].dropFirst() : text[..<end]
    guard String(host).isHost, host.contains(":") == isBracketed else { return false }
    let rest = isBracketed ? text[end...].dropFirst() : text[end...]
    guard !rest.isEmpty else { return true }
    guard rest.hasPrefix(":"), rest.dropFirst().utf8.allSatisfy({ (0x30...0x39).contains($0) }) else { return false }
    return Int(rest.dropFirst()).map { (1...65_535).contains($0) } ?? false
}

extension String {
    /// A host name or an IP address, as far as its characters tell.
    fileprivate var isHost: Bool {
        guard (1...253).contains(utf8.count), first != "-", first != "." else { return false }
        let isHexadecimal = contains(":")
        return utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."): true
            case UInt8(ascii: ":"): isHexadecimal
            case UInt8(ascii: "a")...UInt8(ascii: "f"), UInt8(ascii: "A")...UInt8(ascii: "F"): true
            case UInt8(ascii: "g")...UInt8(ascii: "z"), UInt8(ascii: "G")...UInt8(ascii: "Z"), UInt8(ascii: "-"): !isHexadecimal
            default: false
            }
        }
    }

    /// The form that every server takes (RFC 5321 section 4.1.2, Dot-string and Domain): nothing in it can end a header or add one.
    fileprivate var isMailAddress: Bool {
        let parts = split(separator: "@", omittingEmptySubsequences: false)
        guard parts.count == 2, utf8.count <= 254, !parts[0].isEmpty, String(parts[1]).isHost, !parts[1].contains(":") else { return false }
        return parts[0].utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"): true
            default: "!#$%&'*+-/=?^_`{|}~.".utf8.contains(byte)
            }
        }
    }
}
