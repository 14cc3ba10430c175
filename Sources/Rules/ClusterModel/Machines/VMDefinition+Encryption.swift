extension VMDefinition {
    /// The definition with the value of ``isEncrypted`` that matches the format of the disks.
    public func matching(_ encryption: VMEncryption?) -> VMDefinition {
        var copy = self
        copy.isEncrypted = encryption == nil ? nil : true
        return copy
    }

    /// Why a request cannot change this definition to another one; nil if it can. An omitted ``isEncrypted`` keeps the value.
    public func encryptionObstacle(toBecoming new: VMDefinition) -> String? {
        guard let wanted = new.isEncrypted, wanted != (isEncrypted == true) else { return nil }
        return "The setting encrypted of an existing VM cannot be edited, because its disks must be converted. "
            + (wanted ? "Run: apus vm encrypt \(name)" : "Run: apus vm decrypt \(name)")
    }
}
