/// A level of x86-64 processors, as the processors' psABI defines them: what distributions and compilers build for.
public enum ProcessorLevel: Int, Hashable, Sendable, OrderedCases {
    case v2 = 2
    case v3, v4

    public var name: String { "x86-64-v\(rawValue)" }
    /// What machines of this level have as ``VMDefinition/cpuModel``. Level 2 is what QEMU's documentation names for it.
    public var cpuModel: String { self == .v2 ? "Nehalem" : name }
    /// In a definition: the best that all nodes have when the machine is made. No machine keeps it.
    public static let bestModel = "best"

    /// What a processor of this level has beyond the first x86-64 ones, as QEMU calls it.
    public var features: [String] {
        let second = ["cx16", "lahf-lm", "popcnt", "ssse3", "sse4.1", "sse4.2"]
        let third = ["avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "abm", "movbe", "xsave"]
        let fourth = ["avx512f", "avx512bw", "avx512cd", "avx512dq", "avx512vl"]
        return switch self {
        case .v2: second
        case .v3: second + third
        case .v4: second + third + fourth
        }
    }

    /// The highest of which a processor has everything; nil for one below the second.
    public init?(features: some Collection<String>) {
        let there = Set(features)
        guard let best = Self.allCases.last(where: { $0.features.allSatisfy(there.contains) }) else { return nil }
        self = best
    }

    /// The level of a machine by its model; nil for a model of QEMU's own.
    public init?(cpuModel: String) {
        guard let level = Self.allCases.first(where: { $0.name == cpuModel }) else { return nil }
        self = level
    }
}
