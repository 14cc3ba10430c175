import ClusterModel

/// The reply of ``Endpoints/hostSetup``.
public struct HostSetupStatus: Hashable, Described {
    /// URL of the web console of this host. Absent if the console is disabled.
    public var consoleURL: String?
    /// SHA-256 fingerprint of the web console's certificate, as browsers show it.
    public var certificateFingerprint: String
    /// iSCSI initiator name of this host. Absent if the host has none.
    public var initiator: String?
    /// Why this host cannot log in to an iSCSI target through the API. Absent if it can.
    public var loginProblem: String?
    /// Default path of the volume of a single server.
    public var volumePath: String
    /// Default size of that volume. Absent on a cluster member, and if the path already has a volume or cannot hold one.
    public var volumeByteCount: UInt64?
    /// Why the default path cannot hold the volume.
    public var volumeProblem: String?

    /// Creates a status without the optional fields.
    public init(certificateFingerprint: String, volumePath: String) {
        (self.certificateFingerprint, self.volumePath) = (certificateFingerprint, volumePath)
    }
}

/// The body of ``Endpoints/setUpSingleServer``.
public struct SingleServerRequest: Hashable, Described {
    /// Name of the cluster, which cannot be changed later. The default is the node name.
    public var cluster: ClusterName?
    /// Absolute path of an empty directory, a new file or an empty disk for the volume. The default is a directory on the system disk.
    public var path: String?
    /// Label of the volume. The default is local.
    public var label: String?
    /// Size of a new volume in a directory or file. The default is half of the free space.
    public var byteCount: UInt64?

    /// Creates a request; nil selects a default.
    public init(cluster: ClusterName? = nil, path: String? = nil, label: String? = nil, byteCount: UInt64? = nil) {
        (self.cluster, self.path, self.label, self.byteCount) = (cluster, path, label, byteCount)
    }
}

/// The body of ``Endpoints/discoverTargets``.
public struct TargetDiscoveryRequest: Hashable, Described {
    /// ADDRESS[:PORT] of the storage array.
    public var portal: String
    /// Creates a request for one portal.
    public init(portal: String) { self.portal = portal }
}

/// The reply of ``Endpoints/discoverTargets``.
public struct DiscoveredTargets: Hashable, Described {
    /// Names of the targets that the portal offers to this host.
    public var targets: [String]
    /// Creates a reply.
    public init(targets: [String]) { self.targets = targets }
}

/// The body of ``Endpoints/logInToTarget``.
public struct TargetLoginRequest: Hashable, Described {
    /// ADDRESS[:PORT] of the storage array.
    public var portal: String
    /// Name of the target.
    public var target: String
    /// CHAP user name. Absent if the target needs no authentication.
    public var user: String?
    /// CHAP secret of 12 to 255 bytes.
    public var secret: Secret?

    /// Creates a request for one path to a target.
    public init(portal: String, target: String, user: String? = nil, secret: Secret? = nil) {
        (self.portal, self.target, self.user, self.secret) = (portal, target, user, secret)
    }
}

/// The reply of ``Endpoints/logInToTarget``.
public struct TargetLogin: Hashable, Described {
    /// Whether the host already had CHAP credentials for the target, and has kept them instead of those of the request.
    public var keptCredentials: Bool
    /// Creates a reply.
    public init(keptCredentials: Bool) { self.keptCredentials = keptCredentials }
}
