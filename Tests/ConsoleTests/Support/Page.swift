/// Every page that has an address of its own.
struct Page: CustomStringConvertible, Sendable {
    /// What stands behind `#/`.
    var address: String
    /// As part of a file's name.
    var description: String { address.isEmpty ? "overview" : address.replacing("/", with: " ").replacing("?machines=", with: " ") }

    static let all = [
        "", "machines", "machines/web1", "machines/web1/options", "machines/web1/clone", "machines/web1/policy", "machines/web1/serial",
        "create-machine", "deleted-machines", "import", "imports", "move?machines=web1",
        "nodes", "nodes/n1", "nodes/n1/drain", "nodes/n1/fencing", "add-node", "fencing", "balance", "backups", "quorum", "storage",
        "storage/csv1", "add-volume", "connect-san", "create-backup-plan", "machines/web1/backups",
        "images", "add-image", "networks", "events", "reports", "validate", "users", "users/anna/change", "users/anna/token", "add-user",
        "receivers", "directory", "edit-directory",
        "add-receiver", "password", "maintenance", "update-hosts", "restore", "machines/nobody",
        "create-network", "repositories", "add-repository", "machines/web1/verify",
        "tasks", "audit", "what-if?nodes=n2", "balancing", "apply", "machines/web1/convert-disks",
        "replication", "replicate", "rehearsal", "site-token", "add-site", "site-move", "site-failover",
        "machines/web1/hardware", "machines/web1/usage", "machines/web1/snapshots", "machines/web1/migrations",
        "firewall", "create-rule-set", "machines/web1/firewall", "machines/web1/edit-firewall", "devices", "create-device-mapping",
    ].map { Page(address: $0) }

    /// Nothing on the page waits for an answer.
    static let isDrawn = """
        document.querySelector('#page') && ![...document.querySelectorAll('#page p.quiet')].some(note => note.textContent.endsWith('…'))
        """
}
