import ClusterModel

extension EncryptionKeyID: Described {
    /// A key ID is text in JSON.
    public static var schema: Schema { .text() }
}
extension VMEncryption: Described {}
extension PlaintextErasure: Described {}
