extension ClusterState {
    /// The key for new and converted VMs; nil if the cluster has no key.
    public var currentEncryptionKey: EncryptionKey? { encryptionKeys?.last }

    /// The key with an ID.
    public func encryptionKey(_ id: EncryptionKeyID) -> EncryptionKey? { encryptionKeys?.first { $0.id == id } }
}
