import ClusterModel
import DiskImages
import Foundation
import NodeContext
import QEMU

/// Writes the UEFI variables of a VM, and keeps their Secure Boot state consistent with the definition.
extension StorageComponent {
    /// Writes the initial variables of a new VM.
    package nonisolated func writeFirmwareVariables(to extent: Extent, of definition: VMDefinition) async throws {
        let template = try await DiskImage.open(
            UEFIFirmware(for: definition).variablesTemplatePath, unpackingIn: configuration.directories.state)
        try await template.write(to: storage.bytes(of: [extent]))
        if definition.hasSecureBoot { try await editVariables(in: extent) { try $0.trustKeysOf2023() } }
    }

    /// The change to the variables of a VM that gets another definition; nil for none.
    package nonisolated func secureBootChange(from old: VMDefinition, to new: VMDefinition) async -> SecureBootChange? {
        await SecureBootChange(from: old, to: new, canSwitch: registry.state?.hasLevel(ClusterState.outcomeLevel) == true)
    }

    /// Applies a change to the variables of a VM without a QEMU process. Safe to repeat after an interruption.
    package nonisolated func apply(_ change: SecureBootChange, toVariablesIn extent: Extent) async throws {
        var template: FirmwareVariables?
        if change.enrollsDefaultKeys {
            template = try FirmwareVariables([UInt8](Data(contentsOf: URL(filePath: UEFIFirmware.trusted.variablesTemplatePath))))
        }
        try await editVariables(in: extent) { variables in
            var writes = try template.map { try variables.enrollKeys(from: $0) } ?? []
            if change.addsKeysOf2023 { writes += try variables.trustKeysOf2023() }
            return writes + (change.isEnabled.map { variables.setSecureBoot(enabled: $0) } ?? [])
        }
    }

    /// Makes each write of an edit durable before the next one. Nothing is written if the edit fails.
    private nonisolated func editVariables(
        in extent: Extent, _ edit: (inout FirmwareVariables) throws -> [FirmwareVariables.Change]
    ) async throws {
        let stored = try await storage.bytes(of: [extent])
        var bytes = try await stored.read(at: 0, count: Int(UEFIFirmware().variablesByteCount))
        var variables = try FirmwareVariables(bytes)
        let block = stored.blockByteCount
        for change in try edit(&variables) {
            let end = change.offset + change.bytes.count
            bytes.replaceSubrange(change.offset..<end, with: change.bytes)
            let blocks = change.offset / block * block..<(end + block - 1) / block * block
            try await stored.write(Array(bytes[blocks]), at: UInt64(blocks.lowerBound))
            try await stored.synchronize()
        }
    }
}
