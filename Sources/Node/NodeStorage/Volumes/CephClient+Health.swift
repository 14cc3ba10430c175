import Ceph
import ClusterRules
import Foundation

extension CephClient {
    /// Queries only the monitors. A command for the manager, such as `pg stat`, would hang while no manager is active.
    package func health(ofPool pool: String) async throws -> CephHealth {
        let status = try await monitorCommand("status")
        let osdDump = try await monitorCommand("osd dump")
        return try CephHealth(pool: pool, status: status, osdDump: osdDump, usage: try await monitorCommand("df"))
    }

    /// Checks the blocklist permission without changing the OSD map. The monitor checks the permission before it parses the address.
    package func mayBlocklist() async throws(CephError) -> Bool {
        do { _ = try await monitorCommand("osd blocklist", ["blocklistop": "add", "addr": "permission-check/1"]) } catch {
            if error.code == EACCES || error.code == EPERM { return false }
            guard error.code == EINVAL else { throw error }
        }
        return true
    }
}
