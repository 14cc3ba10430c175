import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import VMDefinitions

struct DeployTemplate: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "deploy", abstract: "Create one or more VMs from a template.",
        discussion: """
            Each VM gets a full copy of the disks, a new UUID and new MAC addresses. At its first start, cloud-init sets the host name, \
            the addresses and the SSH keys. Settings that you omit come from the template.

            To convert a stopped VM to a template, run `apus vm set NAME template=yes`.

            EXAMPLES
              apus vm deploy debian web --ssh-key ~/.ssh/id_ed25519.pub --start
              apus vm deploy debian web --count 3 --ip 192.0.2.11/24 --gateway 192.0.2.1
              apus vm deploy debian db app --ssh-key db=anna.pub --ssh-key app=ben.pub
            """)
    @Argument(help: "The name of the template.", completion: Completions.machines, transform: VMName.parse) var template: VMName
    @Argument(help: "The names of the new VMs, which are also their host names.", transform: SpelledName<VMName>.parse)
    var names: [SpelledName<VMName>]
    @Option(help: "Create this many numbered VMs. The name web gives web1, web2, and web04 gives web04, web05.") var count: Int?
    @Option(
        help: ArgumentHelp(
            "The address of the first VM with its prefix length. The other VMs get the next addresses. Can be repeated. (default: DHCP)",
            discussion: "With VM=, the address applies only to that VM.", valueName: "[vm=]address"))
    var ip: [String] = []
    @Option(help: ArgumentHelp("The default gateway. Repeat it for IPv4 and IPv6.", valueName: "address")) var gateway: [String] = []
    @Option(help: ArgumentHelp("A DNS server. Can be repeated.", valueName: "address")) var dns: [String] = []
    @Option(help: ArgumentHelp("A DNS search domain. Can be repeated.", valueName: "domain")) var search: [String] = []
    @Option(
        help: ArgumentHelp("A public SSH key or a file with keys, for all VMs or for one. Can be repeated.", valueName: "[vm=]file"),
        completion: .file())
    var sshKey: [String] = []
    @Option(help: ArgumentHelp("The guest account for the SSH keys and the password.", valueName: "name")) var guestUser: String?
    @Option(help: ArgumentHelp("The password of the account, from `openssl passwd -6`.", valueName: "hash")) var passwordHash: String?
    @Option(help: ArgumentHelp("A file with user data for cloud-init.", valueName: "file"), completion: .file()) var userData: String?
    @Option(help: "The connection of the first network adapter: a bridge, or network:NAME.") var network: String?
    @Option(help: ArgumentHelp("The memory of each VM.", valueName: "size"), transform: AddVolume.parseSize) var memory: UInt64?
    @Option(help: "The number of vCPUs of each VM.") var vcpus: Int?
    @Option(help: ArgumentHelp("Grow the first disk to this size.", valueName: "size"), transform: AddVolume.parseSize)
    var diskSize: UInt64?
    @Option(help: "A tag to use instead of the template's tags, or none. Can be repeated.", transform: MachineTag.parse)
    var tag: [MachineTag] = []
    @Option(help: ArgumentHelp("The volume for the disks. (default: the volume with the most free space)", valueName: "label"))
    var volume: String?
    @Flag(help: "Start each VM after its creation.") var start = false
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard let count else { return }
        guard names.count == 1, (1...DeployRequest.maximumVMs).contains(count) else {
            throw ValidationError("--count needs exactly one name, and a number from 1 to \(DeployRequest.maximumVMs).")
        }
    }

    func run(asking client: NodeClient) async throws {
        let request = try makeRequest()
        if detach.isSet { return try show(detached: await client.start(Endpoints.deployTemplate, template, body: request)) }
        let created = try await OrderProgress.showingTask { try await client.call(Endpoints.deployTemplate, template, body: request) }
        let withoutLogin = created.filter { status in
            guard let seed = status.machine.definition.cloudInit else { return false }
            return seed.sshKeys.isEmpty && seed.passwordHash == nil && seed.userData == nil
        }
        if !withoutLogin.isEmpty {
            let list = abbreviatedList(withoutLogin.map(\.machine.name.rawValue))
            Console.warn(["No SSH key or password is set for \(list). You can log in only if the template's disk has an account."])
        }
        if let first = created.first { await client.warnIfUnableToStart(first.machine.definition) }
        try show(created) {
            var table = Table("NAME", "STATE", "NODE", "STATIC ADDRESS")
            for (status, vm) in zip(created, request.vms) {
                let addresses = vm.addresses?.map(\.description).joined(separator: ", ")
                table.add(vm.name.rawValue, status.displayState, status.owner?.rawValue, addresses)
            }
            return table.text(none: "No VM was created.")
        }
    }

    private func makeRequest() throws -> DeployRequest {
        let spelled = try count.map { try DeployedVM.names(from: names[0], count: $0) } ?? names
        let all = spelled.map(\.name)
        var vms = all.map { DeployedVM(name: $0) }
        for index in vms.indices { vms[index].displayName = spelled[index].displayName }
        for word in ip {
            let (selected, text) = try Self.select(word, among: all)
            guard text.lowercased() != "dhcp" else { continue }
            let first = try Self.address(text)
            for (offset, index) in (selected.map { [$0] } ?? Array(all.indices)).enumerated() {
                guard let address = first.address(after: offset) else {
                    throw ValidationError("\(first.networkText) has no address left for \(all[index]). Check --ip and its prefix length.")
                }
                vms[index].addresses = (vms[index].addresses ?? []) + [address]
            }
        }
        var sharedKeys: [String] = []
        for word in sshKey {
            let (selected, source) = try Self.select(word, among: all)
            let keys = try Self.keys(source)
            if let selected { vms[selected].sshKeys = (vms[selected].sshKeys ?? []) + keys } else { sharedKeys += keys }
        }
        var request = DeployRequest(vms: vms)
        (request.user, request.passwordHash, request.sshKeys) = (guestUser, passwordHash, sharedKeys)
        request.userData = try userData.map(Self.contents)
        request.gateways = try Self.items(gateway).map(Self.address)
        request.nameservers = try Self.items(dns).map(Self.address)
        request.searchDomains = Self.items(search)
        request.memoryMiB = memory.map { Int($0 >> 20) }
        request.tags = tag.isEmpty ? nil : tag.filter { $0.rawValue != "none" }
        (request.network, request.vcpus, request.diskByteCount) = (network, vcpus, diskSize)
        (request.volume, request.start) = (volume, start)
        return request
    }

    /// Splits `[VM=]VALUE`. The options of an SSH key also have an equals sign, but a quotation mark follows it.
    private static func select(_ word: String, among names: [VMName]) throws -> (index: Int?, value: String) {
        guard let match = word.wholeMatch(of: /([A-Za-z0-9-]+)=([^"].*)/) else { return (nil, word) }
        guard let index = names.firstIndex(where: { $0.rawValue == match.1.lowercased() }) else {
            throw ValidationError("\(match.1) is not one of the new VMs: \(abbreviatedList(names.map(\.rawValue))).")
        }
        return (index, String(match.2))
    }

    private static func items(_ words: [String]) -> [String] {
        words.flatMap { $0.split(separator: ",") }.map { $0.trimmingCharacters(in: .whitespaces) }
    }

    private static func address(_ text: String) throws -> IPNetwork {
        guard let address = IPNetwork(text) else { throw ValidationError("\"\(text)\" \(IPNetwork.mistake)") }
        return address
    }

    private static func keys(_ source: String) throws -> [String] {
        let text = source.contains(" AAAA") || DefinitionRules.holdsPrivateKey(source) ? source : try contents(source)
        guard !DefinitionRules.holdsPrivateKey(text) else {
            throw ValidationError("--ssh-key specifies a private key. Use the public key from the .pub file.")
        }
        let lines = text.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
        let keys = lines.filter { !$0.isEmpty && !$0.hasPrefix("#") }
        guard !keys.isEmpty else { throw ValidationError("\(source) contains no SSH key.") }
        return keys
    }

    private static func contents(_ file: String) throws -> String {
        let limit = DefinitionRules.maximumCloudInitByteCount
        let data = try InputFile.contents(of: file, upTo: limit + 1)
        guard data.count <= limit, let text = try? TextFile.text(of: data) else {
            throw CommandFailure(message: "\(file) must be a text file of at most \(limit) bytes.")
        }
        return text.replacingOccurrences(of: "\r\n", with: "\n")
    }
}
