import ClusterModel
import NodeIdentity

// The replicated configuration keeps the authority as two texts. Each holds two PEM blocks: the cluster root's first, then the stream
// root's. A former authority is up to four: its two roots, while they are needed, and what leads from each to the next one.

extension ClusterAuthority {
    public init(_ files: AuthorityFiles) {
        self.init(
            certificatePEM: files.clusterCertificate + files.streamCertificate, privateKeyPEM: Secret(files.clusterKey + files.streamKey),
            formerCertificatePEMs: files.former.map { former in
                (former.roots.map { $0.cluster + $0.stream } ?? "") + former.clusterLink + former.streamLink
            })
    }

    /// - Throws: ``IdentityError`` when a text does not hold two blocks.
    public func files() throws(IdentityError) -> AuthorityFiles {
        let certificates = Self.blocks(certificatePEM)
        let keys = Self.blocks(privateKeyPEM.exposed)
        guard certificates.count == 2, keys.count == 2 else {
            throw .malformed(
                path: "the cluster configuration", expected: "the certificates and keys of two CAs",
                reason: "certificates found: \(certificates.count), keys found: \(keys.count)")
        }
        return AuthorityFiles(
            clusterCertificate: certificates[0], clusterKey: keys[0], streamCertificate: certificates[1], streamKey: keys[1],
            former: try formerCertificatePEMs.map(Self.former))
    }

    private static func former(_ text: String) throws(IdentityError) -> FormerAuthority {
        let blocks = blocks(text)
        guard blocks.count == 2 || blocks.count == 4 else {
            throw .malformed(
                path: "the cluster configuration", expected: "the certificates of a previous CA",
                reason: "certificates found: \(blocks.count)")
        }
        return FormerAuthority(
            clusterLink: blocks[blocks.count - 2], streamLink: blocks[blocks.count - 1],
            roots: blocks.count == 4 ? .init(cluster: blocks[0], stream: blocks[1]) : nil)
    }

    private static func blocks(_ text: String) -> [String] {
        var blocks: [String] = []
        for line in text.split(separator: "\n") {
            if line.hasPrefix("-----BEGIN ") { blocks.append("") }
            guard !blocks.isEmpty else { continue }
            blocks[blocks.count - 1] += line + "\n"
        }
        return blocks
    }
}

extension CertificateWithKey {
    /// What the replicated configuration keeps of it.
    public var facts: CertificateFacts {
        get throws(IdentityError) {
            let (serial, fingerprint) = try names()
            return CertificateFacts(
                serial: serial, fingerprint: fingerprint, notAfter: WallTime(expires), authority: try authorityFingerprint())
        }
    }
}
