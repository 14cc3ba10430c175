import ClusterModel
import Foundation

/// The body of ``Endpoints/addEncryptionKey``.
public struct AddEncryptionKeyRequest: Hashable, Described {
    /// 64 lowercase hexadecimal digits from a secure random generator. Save the key first, because the API never returns it.
    public var key: Secret
    /// Whether new and converted VMs use this key. The first key is always current.
    public var isCurrent: Bool
    /// Creates a request to add `key`.
    public init(key: Secret, isCurrent: Bool) { (self.key, self.isCurrent) = (key, isCurrent) }
}

/// An encryption key without its secret.
public struct EncryptionKeyStatus: Hashable, Described {
    /// First 16 hexadecimal digits of the SHA-256 hash of the key.
    public var id: EncryptionKeyID
    /// When the key was added to the cluster.
    public var addedAt: Date
    /// Whether new and converted VMs use this key.
    public var isCurrent: Bool
    /// VMs that need the key. Deleted VMs are not listed.
    public var vms: [VMName]
    /// Creates the status of one key.
    public init(id: EncryptionKeyID, addedAt: Date, isCurrent: Bool, vms: [VMName]) {
        (self.id, self.addedAt, self.isCurrent, self.vms) = (id, addedAt, isCurrent, vms)
    }
}

/// The encryption keys of the cluster, and the volumes that require encryption.
public struct EncryptionStatus: Hashable, Described {
    /// Keys of the cluster. The last one is current.
    public var keys: [EncryptionKeyStatus]
    /// Labels of the volumes that accept only encrypted VMs.
    public var requiredVolumes: [String]
    /// Creates a status.
    public init(keys: [EncryptionKeyStatus], requiredVolumes: [String]) { (self.keys, self.requiredVolumes) = (keys, requiredVolumes) }
}

/// The body of ``Endpoints/setVolumeEncryption``.
public struct VolumeEncryptionRequest: Hashable, Described {
    /// Label or disk ID.
    public var volume: String
    /// Whether new VMs on the volume are encrypted, and unencrypted VMs cannot move there.
    public var isRequired: Bool
    /// Creates a request to set the policy of `volume`.
    public init(volume: String, isRequired: Bool) { (self.volume, self.isRequired) = (volume, isRequired) }
}

/// The body of ``Endpoints/encryptVM``.
public struct EncryptVMRequest: Hashable, Described {
    /// True encrypts the VM with the current key, also if it has an older key. False decrypts it.
    public var isEncrypted: Bool
    /// Creates a request to encrypt or decrypt a VM.
    public init(isEncrypted: Bool) { self.isEncrypted = isEncrypted }
}
