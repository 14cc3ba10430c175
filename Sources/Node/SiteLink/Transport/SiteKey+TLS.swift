import ClusterAPI
import ClusterModel
import Foundation
import NIOCore
import NIOSSL
import NodeIdentity

extension SiteKey {
    /// Creates a key that the previous key has signed.
    init(succeeding previous: SiteKey?, authority: String) throws {
        let identity = try SiteIdentity(succeeding: previous.map { SiteIdentity(chain: $0.chain, keyPEM: $0.keyPEM.exposed) })
        self.init(chain: identity.chain, keyPEM: Secret(identity.keyPEM), fingerprint: identity.fingerprint, authority: authority)
    }

    /// Creates a TLS 1.3 context that presents this key and requires a certificate from the other end.
    func tlsContext() throws(APIError) -> NIOSSLContext {
        do {
            var configuration = TLSConfiguration.makeServerConfiguration(
                certificateChain: try chain.map { .certificate(try NIOSSLCertificate(bytes: Array($0), format: .der)) },
                privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(keyPEM.exposed.utf8), format: .pem)))
            configuration.minimumTLSVersion = .tlsv13
            configuration.certificateVerification = .noHostnameVerification
            configuration.trustRoots = .certificates([])
            configuration.shutdownTimeout = .seconds(1)
            return try NIOSSLContext(configuration: configuration)
        } catch { throw APIError(.failed, "Cannot load the site key from the cluster configuration: \(error)") }
    }
}
