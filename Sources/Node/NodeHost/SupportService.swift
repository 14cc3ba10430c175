import ClusterAPI
import ClusterModel
import Executors
import NodeContext
import Processes

/// Collects logs and host information for a support bundle.
package struct SupportService: NodeComponent {
    package let environment: NodeEnvironment

    package init(environment: NodeEnvironment) {
        self.environment = environment
    }

    public func ownEvidence() async throws(APIError) -> HostEvidence {
        let commands = HostEvidence.commands(days: 3)
        let parts = await commands.indices.mapAtOnce { HostEvidence.Part(name: commands[$0].0, text: await Self.words(of: commands[$0].1)) }
        return HostEvidence(node: node, parts: commands.indices.compactMap { parts[$0] })
    }

    public func evidence() async throws(APIError) -> [HostEvidence] {
        async let own = try? ownEvidence()
        let others = await peers.askAll(waiting: .seconds(45)) { (peer) async throws(APIError) in try await peer.call(Endpoints.ownEvidence)
        }
        let theirs = others.map { node, reply in
            switch reply {
            case .success(let evidence): evidence
            case .failure(let error): HostEvidence(node: node, parts: [.init(name: "error", text: error.message)])
            }
        }
        return ([await own].compactMap(\.self) + theirs).sorted { $0.node < $1.node }
    }

    private static func words(of command: String) async -> String {
        do {
            let result = try await Program(["sh", "-c", command], timeout: .seconds(30), outputLimit: 64 << 10).run()
            return result.errors + result.output
        } catch { return "Not available: \(error)" }
    }
}

extension SupportService {
    /// The endpoints that this component handles.
    package static let routes: [Route<SupportService>] = [
        Route(Endpoints.evidence) { service, _ in try await service.evidence() },
        Route(Endpoints.ownEvidence) { service, _ in try await service.ownEvidence() },
    ]
}
