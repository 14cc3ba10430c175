import ClusterAPI
import ClusterModel
import Foundation
import NodeContext

extension MonitoringService {
    /// Adds a record to the audit log of this node.
    package func audit(_ record: AuditRecord) { auditLog.append(record) }

    /// Searches the audit logs of all nodes.
    func searchAuditLogs(_ query: AuditQuery) async throws(APIError) -> AuditReport {
        guard AuditQuery.limits.contains(query.limit) else {
            throw error(.invalid, "The limit must be between 1 and \(AuditQuery.limits.upperBound).")
        }
        var report = await auditLog.search(query)
        let responses = await peers.askAll(waiting: .seconds(10)) { (peer) async throws(APIError) in
            try await peer.call(Endpoints.ownAuditLog, body: query)
        }
        for (peer, response) in responses.sorted(by: { $0.key < $1.key }) {
            switch response {
            case .success(let part):
                report.records += part.records
                report.warnings += part.warnings
            case .failure(let failure): report.warnings.append("The records of \(peer) are missing. \(failure.message)")
            }
        }
        report.records = Array(report.records.sorted { $0.time > $1.time }.prefix(query.limit))
        return report
    }
}
