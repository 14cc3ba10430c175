import ClusterModel
import ClusterRules
import Corosync
import Crypto
import Executors
import Foundation
import Logging

/// Messages to the other members past Corosync, over UDP: new entries and acknowledgements, which go to the group as well when they get lost.
extension ClusterMember {
    /// How messages go straight to the other members, as of one set of members, addresses and keys.
    struct DirectPath {
        /// It rises with each of them.
        var version: UInt64
        var address: String
        var socket: DirectSocket
        var watch: DescriptorWatch
        var seal: DirectSeal
        var peers: [NodeID: SocketAddress]
    }

    /// A datagram to each of some members.
    func sendDirect(_ message: DirectMessage, to nodes: [NodeID]) {
        guard !nodes.isEmpty, let path = directPath(), let bytes = path.seal.seal(message, from: ownMember) else { return }
        for peer in nodes.compactMap({ path.peers[$0] }) { path.socket.send(bytes, to: peer) }
    }

    /// The way as it is, or as it has to be since the configuration changed.
    private func directPath() -> DirectPath? {
        let version = configuration.membershipVersion
        if let direct, direct.version == version { return direct }
        if let problem = directProblem, .now < problem.retryAt { return nil }
        do {
            direct = try openDirectPath()
            directProblem = nil
        } catch {
            let reason = "\(error)"
            if directProblem?.reason != reason {
                logger.warning(
                    "no direct connection to the other nodes; sending all messages through Corosync, which is slower",
                    metadata: ["reason": "\(reason)"])
            }
            directProblem = (reason, .now + .seconds(5))
        }
        return direct
    }

    private func openDirectPath() throws -> DirectPath? {
        guard let own = configuration.nodes[settings.node]?.addresses.rings.first,
            let key = try corosyncKey()
        else { return nil }
        let seal = DirectSeal(corosyncKey: key, cluster: settings.cluster)
        let peers = configuration.nodes.compactMapValues { node in
            node.addresses.rings.first.flatMap { SocketAddress($0, port: MemberSettings.directPort) }
        }
        if var path = direct, path.address == own {
            (path.version, path.seal, path.peers) = (configuration.membershipVersion, seal, peers)
            return path
        }
        closeDirectPath()
        let socket = try DirectSocket(address: own)
        let watch = executor.watch(
            socket.descriptor, onReadable: { [weak self] in self?.assumeIsolated { $0.receiveDirect() } }, onEnd: { socket.close() })
        return DirectPath(
            version: configuration.membershipVersion, address: own, socket: socket, watch: watch, seal: seal, peers: peers)
    }

    /// What every member can make, and nobody else. It changes when a node is evicted.
    ///
    /// - Parameter use: Each has a key of its own.
    func key(for use: String) throws -> [UInt8]? {
        try corosyncKey().map { secret in
            HKDF<SHA256>.deriveKey(
                inputKeyMaterial: SymmetricKey(data: secret), info: Array("apus \(use) \(settings.cluster.uuidString.lowercased())".utf8),
                outputByteCount: 32
            ).withUnsafeBytes { Array($0) }
        }
    }

    /// The configuration's, which changes when a node is evicted; before there is one there, that of the file.
    private func corosyncKey() throws -> [UInt8]? {
        if let key = configuration.corosyncKey { return Data(base64Encoded: key.exposed).map { [UInt8]($0) } }
        return try CorosyncFiles(folder: settings.corosyncFolder).key()
    }

    func closeDirectPath() {
        direct?.watch.end()
        direct = nil
    }

    private func receiveDirect() {
        guard let direct else { return }
        // Not without end: a flood leaves room for other work between two rounds.
        for _ in 0..<64 {
            guard let bytes = direct.socket.receive() else { return }
            guard let (from, message) = direct.seal.open(bytes) else {
                logger.debug("ignoring a datagram that failed authentication")
                continue
            }
            feed(.receivedDirect(from: from, message))
        }
    }
}
