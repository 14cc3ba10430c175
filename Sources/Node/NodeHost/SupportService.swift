import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import NodeContext
import Processes

/// Collects logs and host information for a support bundle.
package struct SupportService: NodeComponent {
    package let environment: NodeEnvironment

    package init(environment: NodeEnvironment) {
        self.environment = environment
    }

    public func ownEvidence() async throws(APIError) -> HostEvidence {
        let parts = await withTaskGroup(of: (Int, HostEvidence.Part).self) { group in
            for (place, (part, command)) in HostEvidence.commands(days: 3).enumerated() {
                group.addTask { (place, HostEvidence.Part(name: part, text: await Self.words(of: command))) }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
        return HostEvidence(node: node, parts: parts)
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
