import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

/// `apus encryption`: the keys for encryption at rest.
struct EncryptionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "encryption", abstract: "Manage the keys that encrypt VM disks.",
        discussion: """
            Create a key once for the cluster. You can then encrypt VMs, or require encryption on a volume. See encryption.md.

            EXAMPLES
              apus encryption key create --output prod.key
              apus vm encrypt web
              apus disk encryption csv1 required
              apus encryption status
            """,
        subcommands: [Status.self, EncryptionKeyCommand.self])

    static let noKeyText = "The cluster has no encryption key. Create one with: apus encryption key create --output FILE"

    struct Status: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "List the keys with their VMs, and the volumes that require encryption.",
            discussion: """
                EXAMPLE
                  apus encryption status
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.call(Endpoints.encryptionStatus)
            try show(status) { Self.text(status) }
        }

        static func text(_ status: EncryptionStatus) -> String {
            var table = Table("KEY", "STATE", "ADDED", "VMS")
            for key in status.keys.reversed() {
                table.add(
                    key.id.rawValue, key.isCurrent ? "current" : "previous", Units.time(key.addedAt),
                    key.vms.isEmpty ? nil : abbreviatedList(key.vms.map(\.rawValue), showing: 8))
            }
            var parts = [table.text(none: EncryptionCommand.noKeyText)]
            if !status.requiredVolumes.isEmpty {
                parts.append("Volumes that require encryption: " + status.requiredVolumes.joined(separator: ", "))
            }
            if status.keys.contains(where: { !$0.isCurrent && !$0.vms.isEmpty }) {
                parts.append("To encrypt a VM with the current key, run: apus vm encrypt NAME")
            }
            return parts.joined(separator: "\n\n")
        }
    }
}

/// `apus disk encryption`: the policy of a volume.
struct SetVolumeEncryption: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "encryption", abstract: "Set whether a volume accepts only encrypted VMs.",
        discussion: """
            On a volume that requires encryption, new VMs are encrypted automatically, and unencrypted VMs cannot move there. Encrypt \
            the VMs that are already on the volume first. The policy does not encrypt images.

            EXAMPLES
              apus disk encryption csv1 required
              apus disk encryption csv1 optional
            """)
    enum Policy: String, ExpressibleByArgument, CaseIterable { case required, optional }
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @Argument(help: "The new policy.") var policy: Policy
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = VolumeEncryptionRequest(volume: volume, isRequired: policy == .required)
        try show(try await client.call(Endpoints.setVolumeEncryption, body: request)) {
            "Volume \(volume) accepts \(policy == .required ? "only encrypted" : "encrypted and unencrypted") VMs."
        }
    }
}
