import AsyncHTTPClient
import ByteStreams
import ClusterAPI
import ClusterModel
import Executors

/// A machine's screen or serial port, by way of a node's API.
struct RemoteChannel: MachineChannel {
    let socket: WebSocket
    let peer: PeerName

    func receive() async throws(ChannelEnding) -> [UInt8] {
        guard let bytes = await socket.receive() else { throw await ending() }
        return bytes
    }

    func send(_ bytes: [UInt8]) async throws(ChannelEnding) {
        guard await socket.send(bytes) else { throw await ending() }
    }

    func close() async { await socket.close(WebSocket.Closing(code: 1000, reason: "")) }

    private func ending() async -> ChannelEnding {
        guard let closing = await socket.closing() else { return .failed("The connection was canceled.") }
        // 1006: the connection broke.
        guard closing.code != 1006 else { return .failed("\(peer) disconnected. \(closing.reason)") }
        return ChannelEnding(closeCode: closing.code, reason: closing.reason)
    }
}

extension NodeLink {
    /// - Parameter deadline: Until the channel is open, or refused.
    func openChannel(
        _ endpoint: EndpointDescription, of name: VMName, isPassedOn: Bool, deadline: Duration
    ) async throws(APIError) -> RemoteChannel {
        let path = endpoint.path([name.rawValue]) + (isPassedOn ? "?\(PassedOn.parameter)=1" : "")
        let (dialer, introduction) = (dialer, introduction)
        let answer = try await translating(deadline) {
            try await withTimeout(deadline, else: HTTPClientError.deadlineExceeded) { try await dialer.open(path, introduction) }
        }
        switch answer {
        case .open(let socket): return RemoteChannel(socket: socket, peer: peer)
        case .refused(let refusal): throw error(refusal.status, refusal.body)
        }
    }
}
