import ClusterModel

extension Endpoints {
    /// `apus encryption status`.
    public static let encryptionStatus = Endpoint<NoContent, EncryptionStatus>(
        .get, "/v1/encryption", "List the encryption keys and the volumes that require encryption", for: .operators, deadline: .seconds(10))
    /// `apus encryption key create` and `apus encryption key import`.
    public static let addEncryptionKey = Endpoint<AddEncryptionKeyRequest, EncryptionKeyStatus>(
        .post, "/v1/encryption/keys", "Add an encryption key", for: .operators, role: .administrator, deadline: .seconds(30))
    /// `apus encryption key remove`.
    public static let removeEncryptionKey = Endpoint<NoContent, NoContent>(
        .delete, "/v1/encryption/keys/{id}", "Remove an unused encryption key", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// `apus disk encryption`.
    public static let setVolumeEncryption = Endpoint<VolumeEncryptionRequest, EncryptionStatus>(
        .post, "/v1/disks/encryption", "Set whether a volume accepts only encrypted VMs", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// `apus vm encrypt` and `apus vm decrypt`.
    public static let encryptVM = Endpoint<EncryptVMRequest, VMStatus>(
        .post, "/v1/machines/{name}/encryption", "Encrypt or decrypt a running or stopped VM, or rotate its key", for: .operators,
        role: .administrator, deadline: .seconds(7 * 86_400), isCancelable: true,
        task: { "\($0.isEncrypted ? "Encrypting" : "Decrypting") \($1)" })
}
