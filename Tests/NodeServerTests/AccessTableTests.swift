import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

/// The manual's table of who may do what is written from the endpoints.
///
/// `APUS_WRITE_DOCS=1` in the environment of this test writes it anew.
@Suite("The table of who may do what")
struct AccessTableTests {
    private static let (start, end) = ("<!-- Written from the endpoints by AccessTableTests. -->", "<!-- End of what is written. -->")

    private static var table: String {
        let calls = Endpoints.all.compactMap { endpoint -> (role: UserRole, line: String)? in
            let role: UserRole
            switch endpoint.callers {
            case .operators: role = endpoint.role
            case .root: role = .administrator
            case .peers, .joiners, .browsers: return nil
            }
            return (role, "| \(role.rawValue) | \(endpoint.summary) | `\(endpoint)` | \(endpoint.allowsTagLimitedUsers ? "yes" : "") |")
        }
        let lines = UserRole.allCases.flatMap { role in calls.filter { $0.role == role }.map(\.line) }
        return (["| Minimum role | Operation | Endpoint | Allowed for tag-limited users |", "|---|---|---|---|"] + lines).joined(
            separator: "\n")
    }

    @Test("The manual has it as it is")
    func manual() throws {
        let folder = Checkout.url("Docs")
        let pages = try FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)
            .filter { $0.pathExtension == "md" }
        let page = try #require(pages.first { (try? String(contentsOf: $0, encoding: .utf8))?.contains(Self.start) == true })
        try expectGenerated("\n" + Self.table + "\n", in: page, between: Self.start, and: Self.end)
    }

    @Test("Nobody but nodes, root and administrators changes who belongs to the cluster, sees its secrets or names files")
    func administrators() {
        let sensitive = Endpoints.all.filter { endpoint in
            ["/v1/users", "/v1/cluster/backup", "/v1/cluster/restore", "/v1/cluster/receivers", "/backup", "/v1/nodes/"]
                .contains { endpoint.path.contains($0) } && endpoint.callers == .operators
        }
        // They name no file that a plan of an administrator's does not name.
        let harmless = [
            Endpoints.cancelBackup.description, Endpoints.backupPlans.description, Endpoints.runBackupPlan.description,
            Endpoints.keptBackups.description, Endpoints.protectionImpact.description, Endpoints.backUpNow.description,
        ].map(\.description)
        for endpoint in sensitive where !harmless.contains(endpoint.description) {
            #expect(endpoint.role == .administrator, "\(endpoint)")
        }
    }
}
