import ClusterAPI
import ClusterModel
import HTTPTypes
import NIOCore
import NIOSSL
import NodeIdentity
import Synchronization

/// Who makes a request.
enum Caller: Hashable, Sendable, CustomStringConvertible {
    /// Came through the Unix socket, which only root can open.
    case root
    /// Holds a certificate of the cluster for this node name.
    case node(NodeName)
    /// Holds an administrator's certificate of the cluster.
    case administrator(String)
    /// Signed in at the console, or bears a token. The role may hold for some machines only.
    case user(UserName, UserRole, MachineSight? = nil)
    /// Has not signed in at the console.
    case visitor
    /// Showed no certificate, or one that was trusted when it connected and is no longer.
    case stranger

    var description: String {
        switch self {
        case .root: "root"
        case .node(let name): "node \(name)"
        case .administrator(let name): "administrator \(name)"
        case .user(let name, let role, _): "\(name) (\(role == .administrator ? "an administrator" : "not an administrator"))"
        case .visitor: "a user who is not signed in"
        case .stranger: "a client without a certificate"
        }
    }

    /// For the history; nil for root and nodes, which do not say here for whom they ask.
    var requester: String? {
        switch self {
        case .root, .node, .visitor, .stranger: nil
        case .administrator(let name): name
        case .user(let name, _, _): name.rawValue
        }
    }

    /// Whether what a request says beyond the description is passed over. A node may be newer and say more than this one understands; programs
    /// at the socket and with certificates have always been heard so. Users, who came with the console, are told.
    var mayGoBeyondDescription: Bool {
        switch self {
        case .user, .visitor: false
        case .root, .node, .administrator, .stranger: true
        }
    }

    /// Whether it has proved to be somebody.
    var isKnown: Bool { self != .visitor && self != .stranger }

    func may(call endpoint: EndpointDescription) -> Bool {
        switch (endpoint.callers, self) {
        // Nodes are taken into a cluster at the port of their API.
        case (.joiners, .visitor), (.joiners, .user): false
        // The secret in the request says whether it may.
        case (.joiners, _): true
        case (.browsers, .visitor), (.browsers, .user): true
        case (.browsers, _), (_, .visitor): false
        case (.root, .user(_, let role, _)): role == .administrator
        case (.root, _): self == .root
        case (.operators, .user(_, let role, let sight)): role >= endpoint.role && (sight == nil || endpoint.allowsTagLimitedUsers)
        // Root may make peer calls too: who is root on a node can use the node's key anyway, and it helps to look into things.
        case (.operators, .root), (.operators, .node), (.operators, .administrator), (.peers, .root), (.peers, .node): true
        // Peer calls decide where a machine runs; a person has no business there.
        case (.peers, .administrator), (.peers, .user), (_, .stranger): false
        }
    }

    /// Why it may not.
    func refusal(of endpoint: EndpointDescription) -> APIError {
        if case .visitor = self, endpoint.callers != .joiners {
            return APIError(.signedOut, "Sign in first. Your session might have expired.")
        }
        if case .user(let name, let role, let sight) = self, endpoint.callers == .operators {
            if role >= endpoint.role, let sight { return Self.closed(to: name, sight) }
            return APIError(
                .forbidden, "This operation requires the role \(endpoint.role.rawValue), but \(name) has the role \(role.rawValue).")
        }
        let who =
            switch endpoint.callers {
            case .operators: "root on this node, administrators and cluster nodes"
            case .peers: "cluster nodes"
            case .root: "root on this node, through the Unix socket of the node service"
            case .joiners: "clients with the join token, on the node's API port (7060 unless changed in node.yaml)"
            case .browsers: "browsers, on the web console port of this node"
            }
        return APIError(.forbidden, "\(endpoint) is available only to \(who). The request came from \(self).")
    }
}

/// Finds out who makes a request.
protocol CallerFinder: Sendable {
    /// - Throws: ``APIError`` for somebody who may call nothing.
    func caller(of request: HTTPRequest, on channel: any Channel) async throws(APIError) -> Caller
}

/// Tells callers by the certificates of their connections.
final class CallerRegister: CallerFinder {
    /// Certificates that were read, by their DER form. TLS has verified each connection's own; this only spares reading it again for
    /// every request.
    private let known = Mutex<[[UInt8]: Known]>([:])
    private static let mostKnown = 256
    private let identity: ListenerIdentity?
    private let refusal: @Sendable (Holder) -> APIError?

    private struct Known { var caller: Caller, holder: Holder }

    init(identity: ListenerIdentity?, refusal: @escaping @Sendable (Holder) -> APIError?) {
        self.identity = identity
        self.refusal = refusal
    }

    /// - Throws: ``APIError/Code/forbidden`` when the certificate names nobody who may call. One who shows none is a stranger.
    func caller(of request: HTTPRequest, on channel: any Channel) async throws(APIError) -> Caller {
        if case .unixDomainSocket = channel.localAddress { return .root }
        let bytes: [UInt8]
        do {
            guard let certificate = try await channel.nioSSL_peerCertificate().get(), identity?.isCurrent(channel) ?? true else {
                return .stranger
            }
            bytes = try certificate.toDERBytes()
        } catch {
            throw error as? APIError ?? APIError(.forbidden, "The certificate of this connection cannot be read: \(error).")
        }
        let one: Known
        if let known = known.withLock({ $0[bytes] }) { one = known } else { one = try Self.known(der: bytes) }
        // Every time: what makes a certificate unwelcome may happen while its holder is connected.
        if let refusal = refusal(one.holder) { throw refusal }
        known.withLock { known in
            if known.count >= Self.mostKnown { known.removeAll() }
            known[bytes] = one
        }
        return one.caller
    }

    private static func known(der: [UInt8]) throws(APIError) -> Known {
        guard let holder = Holder(der: der) else {
            throw APIError(.forbidden, "The certificate does not identify a node or an administrator of the cluster.")
        }
        return Known(caller: try caller(holder), holder: holder)
    }

    private static func caller(_ holder: Holder) throws(APIError) -> Caller {
        switch holder.role {
        case .administrator: return .administrator(holder.name)
        case .node:
            guard let name = try? NodeName(holder.name) else { throw APIError(.forbidden, "\"\(holder.name)\" is not a valid node name.") }
            return .node(name)
        case .memoryStream: throw APIError(.forbidden, "A certificate for migration memory streams does not grant access to the API.")
        }
    }
}
