import ClusterModel
import Foundation
import NodeContext
import NodeStorage
import QEMU

/// Keeps the Secure Boot state in the UEFI variables consistent with the definition.
extension MachinePart {
    /// The change to the variables of a VM that gets another definition; nil for none.
    nonisolated func secureBootChange(from old: VMDefinition, to new: VMDefinition) async -> SecureBootChange? {
        await SecureBootChange(from: old, to: new, canSwitch: registry.state?.hasLevel(ClusterState.outcomeLevel) == true)
    }

    /// Applies a change to the variables of a VM without a QEMU process. Safe to repeat after an interruption.
    nonisolated func apply(_ change: SecureBootChange, toVariablesIn extent: Extent) async throws {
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
    nonisolated func editVariables(in extent: Extent, _ edit: (inout FirmwareVariables) throws -> [FirmwareVariables.Change]) async throws {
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
