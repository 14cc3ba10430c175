extension VirtualMachine {
    /// The location of a disk, a memory image, the journal or the UEFI variables.
    public func location(of name: String) -> DiskLocation { DiskLocation(extents: extents(of: name), encryption: encryption) }

    /// The other location of an allocation that is being moved: the destination, or the source once the move is complete.
    public func moveLocation(of name: String) -> DiskLocation? {
        moves?[name].map { DiskLocation(extents: $0.extents, encryption: $0.encryption) }
    }

    /// The names of all allocations, sorted, with the UEFI variables last.
    public var allocationNames: [String] { extents.keys.sorted() + (firmwareVariables == nil ? [] : [Self.firmwareVariablesName]) }

    /// The size of the UEFI variables and the TPM state, without a LUKS header; nil if the VM has none.
    public var firmwareVariablesByteCount: UInt64? { firmwareVariables == nil ? nil : room(of: Self.firmwareVariablesName) }

    /// The keys that open its data, including the data of a disk move.
    public var encryptionKeyIDs: Set<EncryptionKeyID> {
        Set(([encryption] + (moves ?? [:]).values.map(\.encryption)).compactMap { $0?.key })
    }
}
