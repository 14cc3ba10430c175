import ClusterAPI
import Hummingbird
import HummingbirdCore
import NIOCore

/// How busy nodes and machines are, for each other and for Prometheus.
extension Routes {
    func addMonitoringRoutes(to router: Router<APIContext>) {
        let node = node
        on(Endpoints.load, router) { _, _ in try await node.monitoring.load() }
        on(Endpoints.loads, router) { _, _ in try await node.monitoring.loads() }
        on(Endpoints.loadHistory, router) { _, path in
            try await node.monitoring.loadHistory(of: path.text("subject"), hours: path.number("hours"))
        }
        on(Endpoints.ownLoadHistory, router) { _, path in
            try await node.monitoring.ownLoadHistory(of: path.uuid("id"), hours: path.number("hours"))
        }
        on(Endpoints.capacity, router) { _, _ in try await node.monitoring.capacity() }
        on(Endpoints.evidence, router) { _, _ in try await node.support.evidence() }
        on(Endpoints.ownEvidence, router) { _, _ in try await node.support.ownEvidence() }
        register(Endpoints.metrics.description, router) { _, path in .metrics(try path.caller.visible(await node.monitoring.metrics())) }
    }
}

extension Response {
    static func metrics(_ page: MetricsPage) -> Response {
        Response(
            status: .ok, headers: [.contentType: MetricsPage.contentType],
            body: ResponseBody(byteBuffer: ByteBuffer(string: page.text)))
    }
}
