import FoundationEssentials

/// Why an identity cannot be made, written or trusted. Each description says what is wrong, in which file, and what to do.
public enum IdentityError: Error, Hashable, CustomStringConvertible {
    /// A name that cannot stand in a certificate.
    case unusableName(String, what: String)
    case unusableAddress(String, node: String)
    case unreadable(path: String, reason: String)
    case unwritable(path: String, reason: String)
    /// The file holds no PEM block of the kind that belongs there.
    case malformed(path: String, expected: String, reason: String)
    case keyReadableByOthers(path: String, mode: UInt16)
    case keyDoesNotMatch(certificate: String, key: String)
    case notYetValid(path: String, from: Date)
    case expired(path: String, since: Date)
    /// The certificate was signed by another cluster's authority, or not by an authority at all.
    case foreignAuthority(path: String, authority: String, issuer: String)
    case notAnAuthority(path: String)
    /// The certificate is in order and belongs to somebody else.
    case wrongHolder(path: String, expected: String, found: String)
    case authorityExpiresFirst(cluster: String, at: Date)
    /// The cryptographic library refused; a defect or a damaged installation.
    case cryptography(action: String, reason: String)

    public var description: String {
        switch self {
        case .unusableName(let name, let what):
            "\"\(name)\" is not a valid \(what) name. Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a "
                + "letter or digit."
        case .unusableAddress(let address, let node):
            "Cannot issue a certificate for \(node): \"\(address)\" is not an IP address. Use a form such as 10.1.0.11 or fd00::11."
        case .unreadable(let path, let reason):
            "Cannot read \(path): \(reason). \(Self.restore)"
        case .unwritable(let path, let reason):
            "Cannot write \(path): \(reason). No file was replaced. Check that the directory exists, is writable by root and has free "
                + "space."
        case .malformed(let path, let expected, let reason):
            "\(path) does not contain \(expected) in PEM format: \(reason). \(Self.restore)"
        case .keyReadableByOthers(let path, let mode):
            "\(path) can be read by other users (mode \(String(mode, radix: 8))). Run `chmod o= \(path)`. If other people use this host, "
                + "issue a new certificate, because the key may be compromised."
        case .keyDoesNotMatch(let certificate, let key):
            "The key in \(key) does not belong to the certificate in \(certificate). One of them is from another node or from an "
                + "interrupted renewal. \(Self.restore)"
        case .notYetValid(let path, let from):
            "The certificate in \(path) is not valid before \(Self.text(from)). Check this host's clock."
        case .expired(let path, let since):
            "The certificate in \(path) expired on \(Self.text(since)). A node renews its certificate automatically when its cluster has "
                + "quorum. If the certificate should still be valid, check this host's clock."
        case .foreignAuthority(let path, let authority, let issuer):
            "The certificate in \(path), issued by \(issuer), was not signed by the certificate authority (CA) in \(authority). It "
                + "belongs to another cluster, or the CA was replaced. \(Self.restore)"
        case .notAnAuthority(let path):
            "The certificate in \(path) does not belong to a certificate authority. The files of a node or administrator may have "
                + "been copied over it. \(Self.restore)"
        case .wrongHolder(let path, let expected, let found):
            "The certificate in \(path) was issued to \(found), not to \(expected). Copy the files that were issued to \(expected)."
        case .authorityExpiresFirst(let cluster, let at):
            "The certificate authority (CA) of cluster \(cluster) expires on \(Self.text(at)) and cannot issue more certificates. Create "
                + "a new CA and use it to issue a certificate to every node."
        case .cryptography(let action, let reason):
            "Could not \(action): \(reason)."
        }
    }

    private static let restore = "Restore the identity directory from its original source, or issue a new certificate."

    private static func text(_ date: Date) -> String { date.formatted(.iso8601) }
}
