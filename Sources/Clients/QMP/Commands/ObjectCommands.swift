import ClusterModel

extension QMPCommands {
    /// Makes a user-creatable object (qapi/qom.json).
    public struct ObjectAdd: QMPCommand {
        public static let name = "object-add"
        public var type: String
        public var id: String
        public var properties: [String: JSONValue]

        public init(type: String, id: String, properties: [String: JSONValue] = [:]) {
            self.type = type
            self.id = id
            self.properties = properties
        }

        public func encode(to encoder: any Encoder) throws {
            var members = properties
            members["qom-type"] = .text(type)
            members["id"] = .text(id)
            try members.encode(to: encoder)
        }
    }
    public struct ObjectDel: QMPCommand {
        public static let name = "object-del"
        public var id: String
    }
}

/// Which end of a TLS connection QEMU is.
public enum QMPTLSEndpoint: String, Sendable {
    /// The migration's source.
    case client
    /// The migration's destination.
    case server
}

extension QMPCommand where Self == QMPCommands.ObjectAdd {
    /// X.509 credentials (qemu(1), "TLS setup for network services").
    ///
    /// - Parameters:
    ///   - directory: Holds `ca-cert.pem` and `client-cert.pem`/`client-key.pem` or `server-cert.pem`/`server-key.pem`, readable for QEMU.
    ///   - verifyPeer: On a server: whether the client must present a certificate that the authority signed.
    ///   - priority: GnuTLS priority string; nil for QEMU's own.
    public static func tlsCredentialsX509(
        id: String, directory: String, endpoint: QMPTLSEndpoint, verifyPeer: Bool = true, priority: String? = nil
    ) -> Self {
        var properties: [String: JSONValue] = [
            "dir": .text(directory), "endpoint": .text(endpoint.rawValue), "verify-peer": .boolean(verifyPeer),
        ]
        if let priority { properties["priority"] = .text(priority) }
        return Self(type: "tls-creds-x509", id: id, properties: properties)
    }
}
extension QMPCommand where Self == QMPCommands.ObjectDel {
    public static func objectDel(id: String) -> Self { Self(id: id) }
}
