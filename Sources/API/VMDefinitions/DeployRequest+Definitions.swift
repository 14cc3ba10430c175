public import ClusterModel
public import Foundation

extension DeployRequest {
    /// Derives the definitions of the new VMs, and checks all of them.
    ///
    /// - Parameters:
    ///   - existing: The VMs of the cluster, whose names and addresses are taken.
    ///   - newID: Generates the UUID of a VM, which also determines its MAC addresses and its cloud-init instance ID.
    public func definitions(
        from template: VMDefinition, among existing: [VMStatus], newID: () -> UUID = { UUID() }
    ) throws(DefinitionErrors) -> [VMDefinition] {
        try require(
            template.isTemplate == true,
            "\(template.name) is not a template. To convert it, run `apus vm set \(template.name) template=yes`.")
        try require((1...Self.maximumVMs).contains(vms.count), "Specify 1 to \(Self.maximumVMs) VMs.")
        try checkNetworkSettings()
        let base = try customizing(template)
        let takenNames = Set(existing.map(\.machine.name))
        var names: Set<VMName> = []
        var owners = Self.addressOwners(on: base.interfaces.first?.link, among: existing)
        var definitions: [VMDefinition] = []
        for vm in vms {
            try require(!takenNames.contains(vm.name), "A VM named \(vm.name) already exists. Choose another name.")
            try require(names.insert(vm.name).inserted, "\(vm.name) is listed twice. Give each VM its own name.")
            for address in vm.addresses ?? [] {
                let owner = owners.updateValue(vm.name, forKey: address.bytes)
                try require(
                    owner == nil, "\(owner ?? vm.name) already has the address \(address.addressText). Give \(vm.name) another one.")
            }
            definitions.append(try definition(of: vm, from: base, id: newID()))
        }
        return definitions
    }

    /// Applies the hardware settings and tags that all VMs share.
    private func customizing(_ template: VMDefinition) throws(DefinitionErrors) -> VMDefinition {
        var base = template
        base.description = nil
        base.memoryMiB = memoryMiB ?? template.memoryMiB
        base.vcpus = vcpus ?? template.vcpus
        if let minimum = base.minMemoryMiB, minimum > base.memoryMiB { base.minMemoryMiB = nil }
        if let maximum = base.maxMemoryMiB, maximum < base.memoryMiB { base.maxMemoryMiB = nil }
        if let maximum = base.maxVCPUs, maximum < base.vcpus { base.maxVCPUs = nil }
        if let tags { base.tags = tags.isEmpty ? nil : tags }
        if let diskByteCount {
            try require(!base.disks.isEmpty, "\(template.name) has no disk. Omit the disk size.")
            let minimum = base.disks[0].byteCount
            try require(diskByteCount >= minimum, "A disk cannot shrink. Specify at least \(Quantity.text(mebibytes: minimum >> 20)).")
            base.disks[0].byteCount = diskByteCount
        }
        if let network {
            let adapter = VMInterface(name: "lan", mac: .derived(machine: base.id, adapter: "lan"), bridge: "", hasMACFilter: true)
            if base.interfaces.isEmpty { base.interfaces = [adapter] }
            base.interfaces[0].link = network
        }
        return base
    }

    private func definition(of vm: DeployedVM, from base: VMDefinition, id: UUID) throws(DefinitionErrors) -> VMDefinition {
        var definition = base.copy(named: vm.name, id: id)
        definition.displayName = vm.displayName
        var seed = definition.cloudInit ?? CloudInit()
        // The template's password belongs to the template's account.
        if let user, user != seed.user { (seed.user, seed.passwordHash) = (user, nil) }
        seed.passwordHash = passwordHash ?? seed.passwordHash
        seed.userData = userData ?? seed.userData
        var known = Set(seed.sshKeys)
        let keys: [String] = (sshKeys ?? []) + (vm.sshKeys ?? [])
        seed.sshKeys += keys.filter { known.insert($0).inserted }
        let addresses = vm.addresses ?? []
        if !addresses.isEmpty || hasDNSSettings {
            try require(!base.interfaces.isEmpty, "\(base.name) has no network adapter. Specify a network for the new VMs.")
            seed.network = try networkConfiguration(addresses, adapters: base.interfaces)
            if base.interfaces[0].addresses != nil, !addresses.isEmpty {
                definition.interfaces[0].addresses = addresses.compactMap { IPNetwork($0.addressText) }
            }
        }
        // Windows does not include cloud-init, so it gets a seed only on request.
        if base.guest != .windows || seed != CloudInit() { definition.cloudInit = seed }
        if let problem = definition.windowsAccountProblem(replacing: base) { try require(false, problem) }
        try DefinitionRules.check(definition)
        return definition
    }

    /// The addresses that VMs on a network report or get from cloud-init.
    private static func addressOwners(on link: String?, among vms: [VMStatus]) -> [[UInt8]: VMName] {
        var owners: [[UInt8]: VMName] = [:]
        for vm in vms {
            let definition = vm.machine.definition
            guard definition.isTemplate != true, definition.interfaces.contains(where: { $0.link == link }) else { continue }
            let configured = EmbeddedYAML.fixedAddresses(in: definition.cloudInit?.network ?? "").compactMap { IPNetwork($0) }
            for address in configured + (vm.guest?.addresses(of: definition) ?? []) { owners[address.bytes] = definition.name }
        }
        return owners
    }

    // MARK: Network configuration

    private var hasDNSSettings: Bool { nameservers?.isEmpty == false || searchDomains?.isEmpty == false }

    private func checkNetworkSettings() throws(DefinitionErrors) {
        let gateways = self.gateways ?? []
        try require(Set(gateways.map(\.isSix)).count == gateways.count, "Specify at most one IPv4 and one IPv6 gateway.")
        let addresses = vms.flatMap { $0.addresses ?? [] }
        for gateway in gateways {
            let isUsed = addresses.contains { $0.isSix == gateway.isSix }
            try require(isUsed, "The gateway \(gateway) needs a static address. Specify one, or omit the gateway to use DHCP.")
        }
        for address in addresses {
            let hostBits = address.bytes.count * 8 - address.length
            try require(hostBits > 0, "\(address) needs the prefix length of its network, as in \(address)/\(address.isSix ? 64 : 24).")
            let isBroadcast = !address.isSix && address.bytes == address.bounds.last
            let isReserved = hostBits > 1 && (isBroadcast || address.bytes == address.bounds.first)
            try require(!isReserved, "\(address) is a network or broadcast address. Specify a host address.")
            try require(!gateways.contains { $0.bytes == address.bytes }, "\(address) is the address of the gateway. Specify another one.")
        }
        for domain in searchDomains ?? [] {
            let isValid = domain.wholeMatch(of: /[0-9A-Za-z_][0-9A-Za-z_.-]{0,252}/) != nil
            try require(isValid, "\(quoted(domain)) is not a valid search domain. Use a name such as example.org.")
        }
    }

    /// A configuration in version 2. All adapters but the first use DHCP.
    private func networkConfiguration(_ addresses: [IPNetwork], adapters: [VMInterface]) throws(DefinitionErrors) -> String {
        func list(_ items: [String]) -> String { "[" + items.map(VMDefinitionFile.doubleQuoted).joined(separator: ", ") + "]" }
        // The log reads this line to detect concurrent deployments. See `VMDefinition.deployedAddresses`.
        var first = addresses.isEmpty ? ["dhcp4: true"] : ["addresses: \(list(addresses.map(\.description)))"]
        var routes: [String] = []
        for gateway in gateways ?? [] where addresses.contains(where: { $0.isSix == gateway.isSix }) {
            let isLinkLocal = gateway.isSix && gateway.bytes.starts(with: [0xfe, 0x80])
            let networks = addresses.map(\.networkText).joined(separator: " or ")
            try require(
                isLinkLocal || addresses.contains { $0.contains(gateway) },
                "The gateway \(gateway) is not in \(networks). Check the address and its prefix length.")
            routes.append("- {to: \"\(gateway.isSix ? "::/0" : "0.0.0.0/0")\", via: \"\(gateway.addressText)\"}")
        }
        if !routes.isEmpty { first += ["routes:"] + routes }
        if hasDNSSettings {
            let servers = (nameservers ?? []).map(\.addressText)
            first.append("nameservers: {addresses: \(list(servers)), search: \(list(searchDomains ?? []))}")
        }
        var lines = ["version: 2", "ethernets:"]
        for (index, adapter) in adapters.enumerated() {
            lines += ["  eth\(index):", "    match: {macaddress: \"\(adapter.name)\"}", "    set-name: eth\(index)"]
            for setting in index == 0 ? first : ["dhcp4: true"] { lines.append("    " + setting) }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private func require(_ condition: Bool, _ message: @autoclosure () -> String) throws(DefinitionErrors) {
        if !condition { throw DefinitionErrors(message()) }
    }
}
