extension VMDefinition {
    /// Why the template state forbids a change to another definition; nil if it does not.
    ///
    /// - Parameter isActive: Whether the VM runs, is about to start, or has a saved state.
    public func templateObstacle(toBecoming new: VMDefinition, isActive: Bool) -> String? {
        guard new.isTemplate == true else { return nil }
        guard isTemplate == true else {
            return isActive ? "Only a stopped VM without a saved state can become a template. Shut down \(name) first." : nil
        }
        var allowed = self
        (allowed.spelledName, allowed.description, allowed.tags) = (new.spelledName, new.description, new.tags)
        allowed.needsBackup = new.needsBackup
        // A deployment reads the cloud-init settings once, and they do not affect the disks.
        allowed.cloudInit = new.cloudInit
        return allowed == new ? nil : Self.templateRefusal(of: name, "only its name, description, tags and cloud-init settings can change")
    }

    /// The error for a request to start a template.
    public static func startRefusal(ofTemplate name: VMName) -> String {
        templateRefusal(of: name, "it cannot be started") + " To create a VM from it, run `apus vm deploy \(name) NAME`."
    }

    /// The error for a request that a template does not allow.
    public static func templateRefusal(of name: VMName, _ consequence: String) -> String {
        "\(name) is a template, so \(consequence). To convert it to a VM, run `apus vm set \(name) template=no`."
    }
}

extension VMDefinition {
    /// The static addresses in a network configuration that a deployment has generated.
    ///
    /// Only deployments reject a used address, so only they can conflict. The rules read that one form of the `addresses` line, because
    /// the result must not depend on a node's YAML library.
    public var deployedAddresses: [IPNetwork] {
        let prefix = "    addresses: [\"".utf8
        guard let line = cloudInit?.network?.utf8.split(separator: UInt8(ascii: "\n")).first(where: { $0.starts(with: prefix) }) else {
            return []
        }
        // DNS servers have no prefix length.
        return line.split(separator: UInt8(ascii: "\"")).filter { $0.contains(UInt8(ascii: "/")) }
            .compactMap { IPNetwork(String(decoding: $0, as: UTF8.self)) }
    }
}
