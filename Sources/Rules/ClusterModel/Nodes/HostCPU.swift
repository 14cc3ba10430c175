/// The host's CPU, as `/proc/cpuinfo` describes it.
public struct HostCPU: Hashable, Sendable {
    /// `GenuineIntel` or `AuthenticAMD`; nil if unknown.
    public let vendor: String?
    /// The kernel module that provides KVM; nil if the CPU has no hardware virtualization or the firmware disables it.
    public let kvmModule: String?
    /// The width of physical addresses; nil if unknown.
    public let addressBits: Int?

    /// Parses the entry of the first CPU.
    public init(cpuinfo: String) {
        let lines = cpuinfo.split(separator: "\n", maxSplits: 64)
        func words(of field: String) -> [Substring] {
            let line = lines.first { $0.hasPrefix(field) && $0.dropFirst(field.count).first { !$0.isWhitespace } == ":" }
            return line?.drop { $0 != ":" }.dropFirst().split(whereSeparator: \.isWhitespace) ?? []
        }
        let flags = words(of: "flags")
        vendor = words(of: "vendor_id").first.map(String.init)
        kvmModule = flags.contains("vmx") ? "kvm_intel" : flags.contains("svm") ? "kvm_amd" : nil
        addressBits = words(of: "address sizes").first.flatMap { Int($0) }
    }
}
