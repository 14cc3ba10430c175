import ClusterModel
import DiskImages
import Foundation
import NodeContext
import QEMU

/// Writes the UEFI variables of a VM, and keeps their Secure Boot state consistent with the definition.
extension StorageComponent {
    /// Opens the UEFI variables of a VM, which are followed by its TPM state; nil if it has none.
    package nonisolated func openFirmwareVariables(of machine: VirtualMachine) async throws -> (any ImageBytes)? {
        guard machine.firmwareVariables != nil else { return nil }
        return try await storage.content(of: machine.location(of: VirtualMachine.firmwareVariablesName))
    }

    /// Whether the space for the UEFI variables of a VM contains its variable store. An interrupted change can leave old data there.
    package nonisolated func hasVariableStore(_ machine: VirtualMachine) async throws -> Bool {
        guard !machine.needsInitialVariables else { return false }
        // A change by a release before 0.5.0 has not set that field, so the content is checked too.
        guard machine.firmwareVariables != nil, try await !storage.lacksHeader(machine.location(of: VirtualMachine.firmwareVariablesName)),
            let bytes = try await openFirmwareVariables(of: machine)
        else { return false }
        // The signature of a firmware volume. A store with other damage is kept, because the TPM state follows it.
        return try await bytes.read(at: 0, count: bytes.blockByteCount).dropFirst(40).starts(with: "_FVH".utf8)
    }

    /// Formats and zeroes the new space for the UEFI variables of a VM, and returns it; nil if it has none.
    package nonisolated func createFirmwareVariables(of machine: VirtualMachine) async throws -> (any ImageBytes)? {
        guard let bytes = try await openFirmwareVariables(of: machine) else { return nil }
        try await storage.format(machine.location(of: VirtualMachine.firmwareVariablesName))
        try await bytes.zero(at: 0, count: bytes.byteCount)
        return bytes
    }

    /// Writes the initial variables of a new VM.
    package nonisolated func writeFirmwareVariables(to stored: any ImageBytes, of definition: VMDefinition) async throws {
        let template = try await DiskImage.open(
            UEFIFirmware(for: definition).variablesTemplatePath, unpackingIn: configuration.directories.state)
        try await template.write(to: stored)
        if definition.hasSecureBoot { try await editVariables(in: stored) { try $0.trustKeysOf2023() } }
    }

    /// What the variables of a VM enforce; nil if it has no variable store yet.
    package nonisolated func secureBootState(of machine: VirtualMachine) async throws -> SecureBootState? {
        guard try await hasVariableStore(machine), let stored = try await openFirmwareVariables(of: machine) else { return nil }
        return try await secureBootState(in: stored)
    }

    /// What a variable store enforces.
    package nonisolated func secureBootState(in stored: any ImageBytes) async throws -> SecureBootState {
        try FirmwareVariables(await stored.read(at: 0, count: Int(UEFIFirmware().variablesByteCount))).secureBootState
    }

    /// A new definition for existing variables, with Secure Boot off if it would be only the default of a new guest type, without keys.
    package nonisolated func withEnforceableSecureBoot(
        _ definition: VMDefinition, variablesOf machine: VirtualMachine
    ) async throws -> VMDefinition {
        guard definition.hasOldKeys, try await secureBootState(of: machine) == .noKeys else { return definition }
        return definition.withoutSecureBoot
    }

    /// Applies a change to the variables of a VM without a QEMU process. Safe to repeat after an interruption.
    package nonisolated func apply(_ change: SecureBootChange, toVariablesIn stored: any ImageBytes) async throws {
        var template: FirmwareVariables?
        if change.enrollsDefaultKeys {
            template = try FirmwareVariables([UInt8](Data(contentsOf: URL(filePath: UEFIFirmware.trusted.variablesTemplatePath))))
        }
        try await editVariables(in: stored) { variables in
            var writes = try template.map { try variables.enrollKeys(from: $0) } ?? []
            if change.addsKeysOf2023 { writes += try variables.trustKeysOf2023() }
            return writes + (change.isEnabled.map { variables.setSecureBoot(enabled: $0) } ?? [])
        }
    }

    /// Makes each write of an edit durable before the next one. Nothing is written if the edit fails.
    private nonisolated func editVariables(
        in stored: any ImageBytes, _ edit: (inout FirmwareVariables) throws -> [FirmwareVariables.Change]
    ) async throws {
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
