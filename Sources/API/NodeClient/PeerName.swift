import AsyncHTTPClient
import ClusterAPI
import ClusterModel
import Foundation
import NIOCore
import NIOPosix
import NIOSSL

/// Who is called, for messages.
enum PeerName: Sendable, CustomStringConvertible {
    case socket(String)
    /// - Parameter life: Of the certificates that it is called with; nil where none are shown.
    case node(NodeName?, address: String, port: Int, life: CertificateLife?)

    var description: String {
        switch self {
        case .socket(let path): "The node service at \(path)"
        case .node(let name?, let address, let port, _): "Node \(name) at \(address):\(port)"
        case .node(nil, let address, let port, _): "The node at \(address):\(port)"
        }
    }

    /// What a failed call means to whoever asked.
    func apiError(for error: any Error, deadline: Duration) -> APIError {
        switch error {
        case let error as APIError: return error
        case let error as HTTPClientError: return apiError(for: error, deadline: deadline)
        case let error as IOError: return unreachable(code: error.errnoCode)
        case is CancellationError: return APIError(.failed, "The request was canceled before \(self) responded.")
        case let error as NIOConnectionError: return apiError(for: error)
        case let error as ChannelError:
            if case .connectTimeout = error { return unreachable("the connection timed out") }
            return unreachable(String(describing: error))
        case is WrongPeer: return impostor
        case is WrongFingerprint: return replaced
        case let error as NIOSSLExtraError where error == .failedToValidateHostname: return impostor
        case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError:
            if case .node(_, _, _, let life?) = self, let suspicion = life.suspicion(after: error, of: self) {
                return APIError(.unreachable, suspicion)
            }
            return unreachable(
                """
                no trusted TLS connection (\(error)). Check that both sides have certificates from the same cluster. If you use an \
                API token, its ca-cert.pem might be from before the cluster renewed its certificate authority (CA). In that case, \
                create a new token with `apus user token USER LABEL`
                """)
        default: return unreachable(String(describing: error))
        }
    }

    private func apiError(for error: HTTPClientError, deadline: Duration) -> APIError {
        switch error {
        case .deadlineExceeded, .readTimeout:
            return APIError(.timeout, "\(self) did not respond within \(Self.text(deadline)). The operation might still be in progress.")
        case .connectTimeout, .getConnectionFromPoolTimeout: return unreachable("the connection timed out")
        case .tlsHandshakeTimeout: return unreachable("the TLS handshake timed out")
        case .remoteConnectionClosed: return unreachable("the connection was closed before a response arrived")
        case .cancelled: return APIError(.failed, "The request was canceled before \(self) responded.")
        case .alreadyShutdown: return APIError(.failed, "This client was closed.")
        default: return unreachable(error.shortDescription)
        }
    }

    private func apiError(for error: NIOConnectionError) -> APIError {
        guard let cause = error.connectionErrors.first?.error else { return unreachable("the host name \(error.host) cannot be resolved") }
        return (cause as? IOError).map { unreachable(code: $0.errnoCode) } ?? unreachable(String(describing: cause))
    }

    private func unreachable(code: CInt) -> APIError {
        switch (self, code) {
        case (.socket(let path), ENOENT), (.socket(let path), ECONNREFUSED):
            return APIError(
                .unreachable, "No node service responds at \(path). Check that apusd is running on this host: systemctl status apusd")
        case (.socket(let path), EACCES), (.socket(let path), EPERM):
            return APIError(.forbidden, "Only root can use \(path). Run the command as root.")
        default:
            return unreachable(String(cString: strerror(code)).lowercased())
        }
    }

    private func unreachable(_ reason: String) -> APIError {
        if case .socket = self { return APIError(.unreachable, "\(self) does not respond: \(reason).") }
        return APIError(
            .unreachable,
            """
            \(self) does not respond: \(reason). Check that the host is up and connected to the cluster network. \
            See troubleshooting.md: A node is unreachable.
            """)
    }

    /// Whoever answers at the address holds a good certificate of the cluster, but for another name.
    private var impostor: APIError {
        switch self {
        case .node(let name?, let address, let port, _):
            APIError(
                .unreachable,
                """
                The host at \(address):\(port) is not node \(name): its certificate has a different name. Check the addresses in \
                node.yaml.
                """)
        default: APIError(.unreachable, "\(self) presented a certificate that is not valid for this address. Connect to it by name.")
        }
    }

    /// Whoever answers is not the node that made the token.
    private var replaced: APIError {
        APIError(
            .forbidden,
            """
            \(self) presented a certificate that does not match its join token, so nothing was sent. If the token is from an earlier \
            installation of that node, create a new one there with `apus node token`. Otherwise, the connection might be \
            intercepted.
            """)
    }

    static func text(_ duration: Duration) -> String {
        let milliseconds = duration.components.seconds * 1_000 + duration.components.attoseconds / 1_000_000_000_000_000
        return milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms"
    }
}
