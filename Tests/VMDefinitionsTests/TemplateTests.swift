import ClusterModel
import Foundation
import SeededRandom
import Testing
import VMDefinitions

@Suite("Templates and network boot")
struct TemplateTests {
    private static let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f "
    private let template: VMDefinition

    init() throws {
        let text = """
            name: debian
            template: yes
            memory: 1 GiB
            disks: [{ name: root, size: 2 GiB }]
            networks: [{ name: lan, bridge: br0, addresses: 192.0.2.99 }, { name: wan, bridge: br1 }]
            cloudInit: { keys: \(Self.key)admin }
            """
        template = try VMDefinitionFile.parse(text, fileName: "debian.yaml")
    }

    @Test("The log's rules read exactly the static addresses of a deployment", arguments: [[], ["192.0.2.11/24", "2001:db8::11/64"]])
    func deployedAddresses(texts: [String]) throws {
        let addresses = try texts.map { try #require(IPNetwork($0)) }
        var request = DeployRequest(vms: [DeployedVM(name: VMName(unchecked: "web"), addresses: addresses)])
        request.nameservers = [try #require(IPNetwork("192.0.2.53"))]
        #expect(try request.definitions(from: template, among: []).map(\.deployedAddresses) == [addresses])
    }

    @Test("The largest deployment gives each VM its own identity, address and key")
    func largest() throws {
        let first = try #require(IPNetwork("10.0.0.10/16"))
        let names = try DeployedVM.names(from: SpelledName("web"), count: DeployRequest.maximumVMs).map(\.name)
        var request = DeployRequest(vms: [])
        for (index, name) in names.enumerated() {
            let addresses = first.address(after: index).map { [$0] }
            request.vms.append(DeployedVM(name: name, addresses: addresses, sshKeys: [Self.key + name.rawValue]))
        }
        request.gateways = IPNetwork("10.0.0.1").map { [$0] }
        request.searchDomains = ["example.org"]
        let vms = try request.definitions(from: template, among: [])
        let counts: Set<Int> = [Set(vms.map(\.id)).count, Set(vms.map(\.cloudInit?.network)).count, vms.count { $0.isTemplate == nil }]
        #expect(counts == [500])
        let last = try #require(vms.last)
        let keys = [Self.key + "admin", Self.key + "web500"]
        #expect(last.cloudInit?.sshKeys == keys)
        #expect(last.interfaces[0].mac != template.interfaces[0].mac)
        #expect(last.interfaces[0].addresses?.first?.description == "10.0.1.253")
        let network = last.cloudInit?.network ?? ""
        for part in ["10.0.1.253/16", "via: \"10.0.0.1\"", "example.org", "eth1\n    dhcp4: true"] { #expect(network.contains(part)) }
    }

    @Test(
        "Invalid names and addresses are rejected",
        arguments: [
            ["a", "192.0.2.11/24", "", "listed twice"], ["b", "192.0.2.10/25", "", "a already has the address"],
            ["b", "192.0.2.11", "", "prefix length"], ["b", "192.0.2.255/24", "", "broadcast"],
            ["b", "192.0.2.1/24", "192.0.2.1", "address of the gateway"], ["b", "198.51.100.2/24", "192.0.2.1", "is not in"],
            ["b", "", "2001:db8::1", "needs a static address"],
        ])
    func invalid(row: [String]) throws {
        func list(_ text: String) -> [IPNetwork]? { IPNetwork(text).map { [$0] } }
        var request = DeployRequest(vms: [DeployedVM(name: try VMName("a"), addresses: list("192.0.2.10/24"))])
        request.vms.append(DeployedVM(name: try VMName(row[0]), addresses: list(row[1])))
        request.gateways = list(row[2])
        let error = #expect(throws: DefinitionErrors.self) { try request.definitions(from: template, among: []) }
        #expect(error?.description.contains(row[3]) == true)
    }

    @Test("Addresses count like integers, and end with their network", arguments: UInt64(0)..<4)
    func addresses(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<500 {
            let (value, offset, hostBits) = (random.below(1 << 32), random.below(600), random.below(20))
            func address(_ number: Int) -> IPNetwork? {
                let shifts: [Int] = [24, 16, 8, 0]
                return IPNetwork(bytes: shifts.map { UInt8(truncatingIfNeeded: number >> $0) }, length: 32 - hostBits)
            }
            let sum = value + offset
            let expected = sum >> hostBits == value >> hostBits ? address(sum) : nil
            #expect(address(value)?.address(after: offset) == expected)
        }
    }

    @Test("Names are numbered", arguments: [["web", "web1 web2"], ["web09", "web09 web10"], ["k8s-9", "k8s-9 k8s-10"]])
    func names(row: [String]) throws {
        let names = try DeployedVM.names(from: SpelledName(row[0]), count: 2).map(\.description).joined(separator: " ")
        #expect(names == row[1])
    }

    @Test("The labels and the role of a template can change, but not its hardware")
    func changes() throws {
        let allowed = ["name": "base", "tags": "a", "description": "b", "template": "no"]
        for (key, value) in Array(allowed) + Array(["memory": "2G", "disk.root": "none", "boot": "pxe"]) {
            let isAllowed = template.templateObstacle(toBecoming: try template.setting("\(key)=\(value)"), isActive: false) == nil
            #expect(isAllowed == allowed.keys.contains(key), "\(key)")
        }
        #expect(try template.setting("template=no").templateObstacle(toBecoming: template, isActive: true) != nil)
    }

    @Test("The cloud-init settings of a template can change", arguments: [CloudInit(), nil])
    func cloudInitChange(settings: CloudInit?) {
        var edited = template
        edited.cloudInit = settings
        #expect(template.templateObstacle(toBecoming: edited, isActive: false) == nil)
        edited.vcpus += 1
        #expect(template.templateObstacle(toBecoming: edited, isActive: false) != nil)
    }

    @Test("The boot order names adapters, whose ROM is part of the hardware", arguments: ["network", "PXE", "lan", "Network.LAN"])
    func networkBoot(word: String) throws {
        let before = try template.setting("template=no")
        let vm = try before.setting("boot=\(word)")
        let order: [VMDefinition.BootPlace] = [.adapter(0), .disk(0)]
        #expect(vm.bootOrder == order)
        #expect(vm.hardware != before.hardware)
        #expect(try vm.setting("network.lan=none").boot == nil)
    }
}
