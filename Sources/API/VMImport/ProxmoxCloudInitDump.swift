/// The output of `qm cloudinit dump ID meta` and `qm cloudinit dump ID network`, in the NoCloud or the config drive format.
///
/// It has the two things that a Proxmox VE configuration lacks: the instance ID, and the host's DNS settings, which are the default.
struct ProxmoxCloudInitDump {
    var instanceID: String?
    var nameservers: [String] = []
    var searchDomains: [String] = []

    /// The file is next to the configuration.
    static func path(for configuration: String) -> String { configuration + ".cloudinit" }

    /// The command that writes the file on the Proxmox VE host.
    static func command(for configuration: String) -> String {
        let id = Int(baseName(configuration)).map { String($0) } ?? "VMID"
        return "(qm cloudinit dump \(id) meta; qm cloudinit dump \(id) network) >\(shellWord(fileName(path(for: configuration))))"
    }

    /// - Returns: nil if the file is missing, or has no instance ID.
    init?(for configuration: String, in files: some SourceFiles) throws(ImportProblem) {
        let path = Self.path(for: configuration)
        guard files.byteCount(of: path) != nil else { return nil }
        self.init(String(decoding: try files.read(path, at: 0, count: 64 << 10), as: UTF8.self))
        if instanceID == nil { return nil }
    }

    private init(_ text: String) {
        var list: WritableKeyPath<Self, [String]>?
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split { " \t'\",".contains($0) }.map(String.init)
            switch (words.first, words.count) {
            case ("instance-id:", 2), ("uuid", 3): instanceID = words.last
            case ("dns_nameservers", _): nameservers = Array(words.dropFirst())
            case ("dns_search", _): searchDomains = Array(words.dropFirst())
            case ("address:", 1): list = \.nameservers
            case ("search:", 1): list = \.searchDomains
            case ("-", 2): if let list { self[keyPath: list].append(words[1]) }
            default: list = nil
            }
        }
    }
}
