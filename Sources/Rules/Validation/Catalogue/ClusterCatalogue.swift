/// Whether a running cluster is whole, and what it could not survive.
public enum ClusterCatalogue {
    public static let tests = [
        quorum, witness, nodes, roles, resources, volumes, overlaps, configuration, certificates, fences, heartbeat, policies, capacity,
    ]

    public static let quorum = test(
        "quorum", "Quorum settings", proves: "The quorum model suits the number of nodes, and the cluster can tolerate one more failure.",
        cure: "Run `apus cluster quorum set --model auto` to select the model from the number of nodes.")
    public static let witness = ValidationTest(
        .cluster, "witness", "Witness", proves: "Every node can reach the witness.",
        needs: [.runningCluster, .witness], cure: "Give the node access to the witness, or choose another witness.")
    public static let nodes = test(
        "nodes", "Nodes", proves: "Every node is up and active in the cluster.",
        cure: "Start the node, or evict it if it will not return.")
    public static let roles = test(
        "roles", "VM states", proves: "Every clustered VM is in its expected state.",
        cure: "Check the events of the VM, then start it or power it off.")
    public static let resources = test(
        "resources", "VM resources", proves: "The disks, bridges and files of every VM are available on its owner node.",
        cure: "Restore the missing resource, or change the VM definition.")
    public static let volumes = ValidationTest(
        .cluster, "volumes", "Volumes",
        proves: "The partition table and extents of each volume match the cluster configuration.",
        needs: [.runningCluster], cure: "Do not write to the volume. Repair it from the copy that the report identifies as correct.")
    public static let overlaps = test(
        "overlaps", "Overlapping VM disks", proves: "No volume block or ownership record belongs to two VMs.",
        cure: "Stop both VMs, keep the one whose data is intact, and delete the other.")
    public static let configuration = test(
        "configuration", "Replicated configuration", proves: "All nodes and the witness have the same cluster configuration.",
        cure: "Restart the node service on the node that differs. The node then fetches the configuration again.")
    public static let certificates = test(
        "certificates", "Certificates", proves: "All nodes trust the same certificate authority (CA), and no certificate expires soon.",
        cure: "Renew the certificate of the affected node.")
    public static let fences = test(
        "fences", "Pending fencing", proves: "No fencing operation is pending or waiting for confirmation.",
        cure: "Make sure that the node is off, then confirm this as described in the report.")
    public static let heartbeat = test(
        "heartbeat", "Storage heartbeat", proves: "The heartbeat timeout suits the storage paths and the watchdog of each node.",
        cure: "Add a storage path, or raise the timeout with apus cluster quorum set --heartbeat-timeout.")
    public static let policies = test(
        "policies", "High availability policies", proves: "Every VM can fail over to another node if its node fails.",
        cure: "Provide the missing resources on another node, or add a node.")
    public static let capacity = test(
        "capacity", "Failover capacity", proves: "If any one node fails, the other nodes have enough memory for its VMs.",
        cure: "Add memory or a node, or stop VMs that you do not need.")

    private static func test(_ name: String, _ title: String, proves: String, cure: String) -> ValidationTest {
        ValidationTest(.cluster, name, title, proves: proves, needs: [.runningCluster], cure: cure)
    }
}
