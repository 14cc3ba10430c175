import ClusterModel

/// Who asked for what is being done, for the history.
///
/// The server sets it for the time of a request; it goes along to whatever the request begins, and to other nodes that it is passed on to.
public enum Requester {
    /// A user, or the holder of an administrator's certificate; ``nobody`` for what the cluster does by itself. nil: root on a node.
    @TaskLocal public static var name: String?

    /// Why the ownership of a VM changes. Unlike ``name``, it is not forwarded to other nodes.
    @TaskLocal public static var reason: String?

    /// The losses of protection that the request accepts.
    @TaskLocal public static var consent = LossConsent()

    /// The header with which a client accepts losses. A node forwards it with the request.
    public static let lossHeader = "Apus-Accept-Loss"

    /// The history then names nobody.
    public static let nobody = ""

    /// The header with which one node tells another. Only nodes are believed.
    public static let header = "Apus-Requester"

    /// The name that the task list shows for root on a node.
    public static let root = "root"
}
