public import ClusterAPI
public import ClusterModel

/// What a machine of another product becomes here.
public struct ImportedMachine: Hashable, Sendable, Encodable {
    /// Keeps to ``DefinitionRules``, except that a disk may lack its size: it gets its image's.
    public var definition: VMDefinition
    /// Where the image of each disk lies, by the disk's name.
    public var images: [String: String]
    /// Disks whose image is still to be named, and how to get at it: a sentence each, by the disk's name.
    public var missingImages: [String: String]
    /// What the source says of the disks that have an image, by the disk's name.
    public var originals: [String: OriginalDisk]
    /// The settings of the source that are not carried over unchanged, and the values that the import has guessed.
    public var findings: [ImportFinding] { didSet { leftOut = findings.map(\.message) } }
    /// The messages of ``findings``.
    public private(set) var leftOut: [String]
    /// Messages that state the selected disk buses and adapter models, and the reasons.
    public var hardware: [String]
    /// The source network of each adapter, in order.
    public var networks: [String]
    /// The protections of the source that the VM lacks. The import is rejected unless its request accepts them.
    public var losses: [ProtectionLoss] = []
    /// Why the source cannot be imported in its current state.
    public var obstacles: [String] = []

    public init(
        definition: VMDefinition, images: [String: String], missingImages: [String: String] = [:], originals: [String: OriginalDisk] = [:],
        findings: [ImportFinding] = [], hardware: [String] = [], networks: [String] = []
    ) {
        self.originals = originals
        self.definition = definition
        self.images = images
        self.missingImages = missingImages
        self.findings = findings
        leftOut = findings.map(\.message)
        self.hardware = hardware
        self.networks = networks
    }

    /// The request that creates the VM from its images. Each disk gets the size of its image, which may have grown.
    public func creationRequest(volume: String?) -> CreateMachineRequest {
        var unsized = definition
        for index in unsized.disks.indices where images[unsized.disks[index].name] != nil { unsized.disks[index].byteCount = 0 }
        return CreateMachineRequest(definition: unsized, volume: volume, images: images, originals: originals)
    }
}

/// What the operator says in place of the source, or because the source does not say it.
public struct ImportChoices: Hashable, Sendable {
    public var name: VMName?
    /// The spelling of ``name``.
    public var displayName: DisplayName?
    public var memoryMiB: Int?
    public var vcpus: Int?
    public var firmware: Firmware?
    /// Whether the VM has Secure Boot; nil selects it from the source.
    public var secureBoot: Bool?
    /// Whether the VM has a TPM; nil selects it from the source.
    public var tpm: Bool?
    /// The bus of all disks; nil selects it from the source.
    public var diskBus: DiskBus?
    /// Whether all disks are thin.
    public var isThin = false
    /// Whether the VM is encrypted.
    public var isEncrypted = false
    /// The model of all network adapters; nil selects it from the source.
    public var adapterModel: AdapterModel?
    /// The nodes' bridge for each network of the source, by the name that it has there.
    public var bridges: [String: String] = [:]
    /// The bridge for networks that are not in ``bridges``; nil takes the one that is called as the network.
    public var otherBridge: String?
    /// Full paths of images, by the disk's name.
    public var images: [String: String] = [:]
    /// Whether ``images`` are files of another host.
    public var imagesAreElsewhere = false
    public init() {}

    /// Takes the settings of a request, whether the CLI or the node converts the VM.
    public init(_ request: ImportRequest) {
        (name, displayName, memoryMiB, vcpus) = (request.name, request.displayName, request.memoryMiB, request.vcpus)
        (firmware, secureBoot, tpm) = (request.firmware.map { $0 == .uefi ? .uefi : .bios }, request.secureBoot, request.tpm)
        (diskBus, isThin, adapterModel) = (request.diskBus, request.isThin == true, request.adapterModel)
        (bridges, otherBridge, isEncrypted) = (request.bridges ?? [:], request.defaultBridge, request.isEncrypted == true)
    }
}

/// Why nothing was made of a file: what is the matter with it, and what to do.
public struct ImportProblem: Error, Hashable, Sendable, CustomStringConvertible {
    public var path: String
    /// Goes on after the path: "is empty. ...".
    public var message: String
    public init(_ path: String, _ message: String) {
        self.path = path
        self.message = message
    }
    public var description: String { "\(path) \(message)" }
}
