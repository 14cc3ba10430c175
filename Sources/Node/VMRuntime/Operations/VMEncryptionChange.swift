import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext

/// Encrypts or decrypts a VM, or rotates its key.
enum VMEncryptionChange {
    static func convert(_ vm: isolated some VMHandle, _ request: EncryptVMRequest) async throws(APIError) {
        throw vm.error(.refused, "This version cannot convert an existing VM. Restore a backup of \(vm.name) as a new VM.")
    }
}
