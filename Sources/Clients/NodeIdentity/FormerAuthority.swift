import Crypto
import FoundationEssentials
import SwiftASN1
import X509

/// An authority that another one has taken the place of.
public struct FormerAuthority: Hashable, Sendable, Codable {
    /// The next authority's certificates once more, signed by this one. Nodes show them with their own, so whoever trusts this one trusts the next
    /// ("new with old", RFC 4210 section 4.4).
    public var clusterLink: String
    public var streamLink: String
    /// This one's own certificates, while some that it issued are in use; nil afterwards.
    public var roots: Roots?

    public struct Roots: Hashable, Sendable, Codable {
        public var cluster: String
        public var stream: String
        public init(cluster: String, stream: String) {
            self.cluster = cluster
            self.stream = stream
        }
    }

    public init(clusterLink: String, streamLink: String, roots: Roots?) {
        self.clusterLink = clusterLink
        self.streamLink = streamLink
        self.roots = roots
    }
}

extension CertificateAuthority {
    /// How many authorities back a node may be, or somebody outside, who still is to trust the newest.
    private static let mostFormer = 4

    /// The authority that takes the place of this one, with new keys. This one may have ended.
    public func successor(now: Date) throws(IdentityError) -> CertificateAuthority {
        var next = try Self.create(cluster: cluster, now: now)
        let own = FormerAuthority(
            clusterLink: try link(to: next.clusterRoot, from: clusterRoot),
            streamLink: try link(to: next.streamRoot, from: streamRoot),
            roots: .init(cluster: try clusterRoot.certificatePEM(), stream: try streamRoot.certificatePEM()))
        let others = former.filter { former in (try? Certificate(firstInPEM: former.clusterLink)).map { $0.notValidAfter > now } ?? false }
        next.former = [own] + others.prefix(Self.mostFormer - 1)
        return next
    }

    /// Whether it is time for the next one: a third of its life, or less, is left. Certificates that it issues then would soon be shorter than others.
    public func isDueForRenewal(now: Date) -> Bool {
        [clusterRoot, streamRoot].contains { $0.certificate.isInLastThird(at: now) }
    }

    /// Both roots bear the name of the cluster, so the link issues itself by name, and the path that it lengthens counts as short as before
    /// (RFC 5280 section 4.2.1.9).
    private func link(to next: KeyPair, from old: KeyPair) throws(IdentityError) -> String {
        let publicKey = Certificate.PublicKey(next.key.publicKey)
        do {
            return try pem(
                Certificate(
                    version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: publicKey,
                    notValidBefore: min(next.certificate.notValidBefore, old.certificate.notValidAfter),
                    notValidAfter: min(next.certificate.notValidAfter, old.certificate.notValidAfter), issuer: old.certificate.subject,
                    subject: next.certificate.subject,
                    extensions: try Certificate.Extensions {
                        Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                        Critical(KeyUsage(keyCertSign: true, cRLSign: true))
                        SubjectKeyIdentifier(hash: publicKey)
                        AuthorityKeyIdentifier(keyIdentifier: try old.certificate.extensions.subjectKeyIdentifier?.keyIdentifier)
                    }, issuerPrivateKey: Certificate.PrivateKey(old.key)))
        } catch {
            throw error as? IdentityError
                ?? .cryptography(action: "renew the certificate authority of cluster \(cluster)", reason: "\(error)")
        }
    }
}

extension Certificate {
    /// A text may have others behind it: authorities between, or further ones that are trusted.
    init(firstInPEM text: String) throws {
        guard let first = try PEMDocument.parseMultiple(pemString: text).first else {
            throw ASN1Error.invalidPEMDocument(reason: "no PEM document found")
        }
        try self.init(pemDocument: first)
    }

    func isInLastThird(at now: Date) -> Bool {
        notValidAfter.timeIntervalSince(now) <= notValidAfter.timeIntervalSince(notValidBefore) / 3
    }
}
