import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    static let encryption: [Self] = [
        // If the VM is encrypted with the other key, this is a key rotation.
        Self("encrypt", isLong: true) { call in
            let key = call.pick(call.storm.rotatedKeys)
            guard try await call.storm.attempt("encryption key import \(call.storm.keyFile(key)) --current", on: call.node) else { return }
            try await call.apus("vm encrypt \(call.vm)") { $0.machine.encryption?.key == key || call.storm.calls["decrypt"] != nil }
            try await call.reuseSpace()
        },
        Self("decrypt", isLong: true, when: \.isEncrypted) { call in
            try await call.apus("vm decrypt \(call.vm) --yes") { $0.machine.encryption == nil || call.storm.calls["encrypt"] != nil }
            try await call.reuseSpace()
        },
    ]
}

extension StormCall {
    fileprivate var isEncrypted: Bool { vm.status?.machine.encryption != nil }
}

extension OperationStorm {
    /// Creates two keys at the first site, and one at the second site.
    func createKeys() async throws {
        for _ in 0..<2 { rotatedKeys.append(try await createKey(at: sites.hq.client())) }
        _ = try await createKey(at: sites.dr.client())
    }

    func keyFile(_ id: EncryptionKeyID) -> String { VolumeReader.keyFile(id, in: directory) }

    private func createKey(at client: NodeClient) async throws -> EncryptionKeyID {
        let digits = (0..<32).map { _ in String(format: "%02x", UInt8.random(in: .min ... .max)) }.joined()
        let id = try await client.call(Endpoints.addEncryptionKey, body: AddEncryptionKeyRequest(key: Secret(digits), isCurrent: true)).id
        try Data(digits.utf8).write(to: URL(filePath: keyFile(id)))
        return id
    }
}
