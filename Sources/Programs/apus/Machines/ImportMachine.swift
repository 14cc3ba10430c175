import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import SourceHosts
import VMImport

struct ImportMachine: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Import a VM from libvirt, VMware, Hyper-V or Proxmox. The VM is not started.",
        discussion: """
            Shows the resulting VM and every setting that is changed, guessed or dropped, asks for confirmation, and copies the disks. \
            Shut down the source VM before you import it, or use --warm.

            FILE can be the output of `virsh dumpxml`, an OVF or OVA file, a VMware .vmx file, a Proxmox configuration \
            (/etc/pve/qemu-server/100.conf), a Hyper-V export directory, PowerShell output that describes a Hyper-V VM, or a VHDX file. \
            Apus looks for the disks at the paths in that file, and then in the file's directory.

            With ssh://USER@HOST/VM, Apus reads the VM directly from a libvirt or Proxmox host and copies its disks over SSH. If the \
            node can log in (see `apus import host`), it writes them directly to the volume and resumes after an interruption. Otherwise, \
            this command stages them on the local host, and you resume by running it again.

            EXAMPLES
              apus vm import web.xml --dry-run
              apus vm import web.ova --bridge 'VM Network=br0' --volume csv1 --thin
              apus vm import /srv/export/web --memory 4GiB --vcpus 2 --bridge br0
              apus vm import 100.conf --disk scsi0=/srv/vm-100-disk-0.qcow2
              apus vm import ssh://root@oldhost/web1 --bridge br0
              apus vm import ssh://root@oldhost/web1 --bridge network:office --warm
            """)

    @Argument(help: "The VM's configuration file, disk image or export directory, or ssh://USER@HOST/VM.", completion: .file())
    var file: String
    @Flag(help: "Create nothing. Print the VM as a definition for `apus vm create`, or as JSON with --json.") var dryRun = false
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @Flag(help: "With ssh://, copy the disks while the source VM runs, and keep them in sync until `apus import cutover`.") var warm = false
    @Flag(help: "Queue the import on the node, and do not wait for it. See: apus import list") var detach = false
    @Option(help: ArgumentHelp("With ssh://, trust the host key with this SHA256 fingerprint.", valueName: "fingerprint"))
    var hostKey: String?
    @Option(help: "The name of the new VM.", transform: SpelledName<VMName>.parse) var name: SpelledName<VMName>?
    @Option(help: ArgumentHelp("The memory size, such as 4GiB.", valueName: "size"), transform: parseMemory) var memory: Int?
    @Option(help: ArgumentHelp("The number of vCPUs.", valueName: "number")) var vcpus: Int?
    @Option(help: "The firmware that the guest was installed with.") var firmware: ImportFirmware?
    @Flag(inversion: .prefixedNo, help: "Enable or disable Secure Boot. By default, Apus selects it from the source.") var secureBoot: Bool?
    @Flag(inversion: .prefixedNo, help: "Add or omit a TPM. By default, Apus selects it from the source.") var tpm: Bool?
    @Option(help: ArgumentHelp("The bus of all disks. By default, Apus selects it from the source.", valueName: "bus"))
    var diskBus: DiskBus?
    @Option(help: ArgumentHelp("The model of all network adapters. By default, Apus selects it from the source.", valueName: "model"))
    var adapterModel: AdapterModel?
    @Option(
        help: ArgumentHelp(
            "Map a source network to a bridge, or to network:NAME. Without a source network, map all remaining ones. Can be repeated.",
            valueName: "[network=]bridge"))
    var bridge: [String] = []
    @Option(
        help: ArgumentHelp(
            "Use this image for a disk. The file must be on the node you are connected to. Can be repeated.", valueName: "disk=file"),
        completion: .file())
    var disk: [String] = []
    @Option(
        help: ArgumentHelp(
            "With ssh://, copy the disks to this directory first, with your own SSH login.", valueName: "directory"))
    var staging: String?
    @Option(help: ArgumentHelp("The volume for the disks. (default: the volume with the most free space)", valueName: "label"))
    var volume: String?
    @Flag(help: "Create thin disks, which use space as data is written and support snapshots.") var thin = false
    @Flag(help: "Encrypt the VM with the current key of the cluster.") var encrypted = false
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        // The node would reject the VM only after its disks have been staged.
        if encrypted, !dryRun, try await client.call(Endpoints.encryptionStatus).keys.isEmpty {
            throw CommandFailure(message: EncryptionCommand.noKeyText)
        }
        let source = try SourceVM(file, access: .interactive)
        if try await runOnNode(from: source, asking: client) { return }
        if let source { return try await run(from: source, asking: client) }
        let path = URL(fileURLWithPath: file).path
        var machine = try convert(path, in: LocalFiles())
        if connection.node != nil {
            // Another node opens its own files, whatever lies here under the same path.
            forget(found(machine), of: &machine) {
                "\($1) is a local file. Copy it to the node you are connected to, and specify its full path on that node: --disk \($0)=PATH"
            }
        }
        guard try await approve(machine, from: path, asking: client) else { return }
        try await create(machine.creationRequest(volume: volume), asking: client)
    }

    /// Shows the plan of any import, checks it, and asks for confirmation.
    ///
    /// - Parameters:
    ///   - preview: The plan of the node, if the node runs the import.
    ///   - check: Rejects the import for other reasons.
    /// - Returns: False for a dry run.
    func approve(
        _ machine: ImportedMachine, from path: String, preview: ImportPreview? = nil, asking client: NodeClient,
        check: () async throws -> Void = {}
    ) async throws -> Bool {
        let plan = ImportPlan(machine: machine, path: path)
        let text = plan.text(width: Console.width)
        if dryRun {
            if let preview { try show(preview) { text } } else { try show(machine) { plan.definition } }
        } else if !connection.json {
            Console.progress(text + "\n")
        }
        if let problems = preview?.problems, !problems.isEmpty {
            throw CommandFailure(message: problems.map(ImportPlan.visible).joined(separator: "\n") + "\nNothing was created.")
        }
        if dryRun { return false }
        guard machine.missingImages.isEmpty else { throw CommandFailure(message: plan.missing) }
        try await check()
        guard machine.obstacles.isEmpty else {
            throw CommandFailure(message: machine.obstacles.joined(separator: "\n") + "\nNothing was created.")
        }
        try losses.consent.require(machine.losses)
        let question = Question(text: "Import this VM as \(machine.definition.name)?", refusal: "Nothing was created.", warning: text)
        if !yes { try question.offerCancellation() }
        return true
    }

    private func run(from host: SourceVM, asking client: NodeClient) async throws {
        guard connection.node == nil else {
            throw CommandFailure(
                message:
                    "With --staging or --disk, the disks are copied to the local host. Run the command on a node: ssh NODE apus vm import \(file)"
            )
        }
        let found = try await host.describe()
        var machine = try convert(found.path, in: found.files)
        let remote = self.found(machine)
        for (name, path) in remote.sorted(by: { $0.key < $1.key }) where found.files.entries[path]?.change.isEmpty == true {
            let message =
                """
                Apus cannot detect whether disk \(name) (\(path)) changes on the source host during the copy. Keep the source VM off \
                until the import is complete.
                """
            machine.findings.append(ImportFinding(.guessed, message))
        }
        if dryRun {
            forget(remote, of: &machine) { _, path in
                """
                \(path) on the source host, \(Units.bytes(found.files.byteCount(of: path) ?? 0)). Without --dry-run, the import copies \
                this disk.
                """
            }
        }
        let isApproved = try await approve(machine, from: host.address, asking: client) { [definition = machine.definition] in
            try Self.requireOff(host.name, found.state)
            try Self.requireNew(definition, among: try await client.machines().map(\.machine.definition))
        }
        guard isApproved else { return }
        let fetch = try DiskFetch(from: host, into: staging ?? DiskFetch.defaultDirectory(for: host))
        for (name, path) in remote.sorted(by: { $0.key < $1.key }) {
            guard let source = found.files.entries[path] else { continue }
            machine.images[name] = try await OrderProgress.showing(
                { fetch.note }, farewell: "The partial copy of the disks is kept in \(fetch.folder). \(fetch.next(source)).",
                {
                    let file = try await fetch.fetch(path, of: name, source)
                    // Now, because the next disk may take hours.
                    try await fetch.requireUnchanged(remote.values, since: found)
                    return file
                })
        }
        try await create(machine.creationRequest(volume: volume), asking: client)
        fetch.discard()
    }

    private static func requireOff(_ name: String, _ state: SourceVM.State) throws {
        guard state != .off else { return }
        let reason =
            state == .running
            ? "is running on the source host, so copies of its disks would be inconsistent. Shut it down first. "
                + "To copy it while it runs, use --warm."
            : "is suspended on the source host: its memory is saved, and its disks are not in a consistent state. "
                + "Start it, and then shut it down."
        throw CommandFailure(message: "\(name) \(reason) Nothing was created.")
    }

    /// What the node would find as well, but only when all disks are here.
    private static func requireNew(_ definition: VMDefinition, among others: [VMDefinition]) throws {
        for other in others {
            guard other.name != definition.name else {
                throw CommandFailure(message: "A VM named \(other.name) already exists. Choose another name: --name NAME")
            }
            let shared = definition.interfaces.first { mine in other.interfaces.contains { $0.mac == mine.mac } }
            guard let shared else { continue }
            throw CommandFailure(
                message:
                    """
                    The VM \(other.name) already has the MAC address \(shared.mac). Check whether you have already imported this VM. \
                    Nothing was created.
                    """
            )
        }
    }

    /// The options that apply to every kind of import.
    func request(source: String) -> ImportRequest {
        var request = ImportRequest(source: source)
        (request.isWarm, request.name, request.memoryMiB, request.vcpus) = (warm, name?.name, memory, vcpus)
        request.displayName = name?.displayName
        (request.firmware, request.diskBus, request.adapterModel) = (firmware, diskBus, adapterModel)
        (request.secureBoot, request.tpm, request.isThin) = (secureBoot, tpm, thin ? true : nil)
        (request.bridges, request.volume, request.isEncrypted) = ([:], volume, encrypted ? true : nil)
        for word in bridge {
            // The name of a network may have an equals sign; that of a bridge has none.
            let end = word.lastIndex(of: "=")
            let bridge = String(end.map { word[word.index(after: $0)...] } ?? word[...])
            if let end { request.bridges?[String(word[..<end])] = bridge } else { request.defaultBridge = bridge }
        }
        return request
    }

    private func convert(_ path: String, in files: some SourceFiles) throws -> ImportedMachine {
        var choices = ImportChoices(request(source: path))
        choices.imagesAreElsewhere = connection.node != nil
        for word in disk {
            let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2 else { throw ValidationError("Invalid disk mapping \"\(word)\". Use --disk DISK=FILE.") }
            guard choices.images[parts[0]] == nil else { throw ValidationError("More than one image is specified for disk \(parts[0]).") }
            choices.images[parts[0]] = try connection.pathOnNode(parts[1])
        }
        do { return try MachineImport.machine(at: path, in: files, choices: choices) } catch {
            throw CommandFailure(message: ImportPlan.visible(error.description))
        }
    }

    /// The images that nobody named.
    private func found(_ machine: ImportedMachine) -> [String: String] {
        machine.images.filter { name, _ in !disk.contains { $0.hasPrefix(name + "=") } }
    }

    /// - Parameter why: A sentence of a disk and its image.
    private func forget(
        _ images: [String: String], of machine: inout ImportedMachine, _ why: (_ disk: String, _ path: String) -> String
    ) {
        for (disk, path) in images {
            machine.images[disk] = nil
            machine.originals[disk] = nil
            machine.missingImages[disk] = why(disk, path)
        }
    }
}

extension ImportFirmware: ExpressibleByArgument {}

extension DiskBus: ExpressibleByArgument {
    public init?(argument: String) { self.init(anyForm: argument) }
}

extension AdapterModel: ExpressibleByArgument {
    public init?(argument: String) { self.init(anyForm: argument) }
}

private func parseMemory(_ text: String) throws -> Int {
    guard let mebibytes = Quantity.mebibytes(text) else {
        throw ValidationError("Invalid size \"\(text)\". Use a whole number with MiB, GiB or TiB, such as 4GiB.")
    }
    return Int(clamping: mebibytes)
}
