/// The CPU features that `cpu: best` selects from, by their names in QEMU.
///
/// This is an allowlist, because a host also reports features that are unsafe in a cluster. Decision 0041 lists what is left out and why.
public enum CPUFeatureCatalog {
    /// Features that are usable only together with the same other features.
    private struct Group {
        var prerequisites: [String] = []
        var names: [String]
    }

    /// A feature of Apus, not of QEMU: the CPUID leaves that describe the AMX tiles. QEMU omits them on models before Sapphire Rapids.
    ///
    /// As a feature, it is stored with the VM, and the VM cannot move to a node whose version of Apus does not provide the leaves.
    public static let amxLeaves = "amx-leaves"

    /// The features that a node offers if its QEMU reports `reported`, sorted.
    public static func offered(withQEMUFeatures reported: [String]) -> [String] {
        var features = Set(reported)
        if features.contains("amx-tile") { features.insert(amxLeaves) }
        return features.sorted()
    }

    private static let avx512 = ["avx512f", "avx512bw", "avx512cd", "avx512dq", "avx512vl"]

    /// The most important features come first, and prerequisites come before the features that need them.
    private static let groups: [Group] = [
        // Encryption, and mitigations of side channels.
        Group(names: [
            "aes", "pclmulqdq", "pcid", "spec-ctrl", "stibp", "ssbd", "ibpb", "amd-stibp", "amd-ssbd", "virt-ssbd", "amd-no-ssb",
            "md-clear", "arch-capabilities",
        ]),
        // Bits of IA32_ARCH_CAPABILITIES, which tell the guest what it need not mitigate.
        Group(
            prerequisites: ["arch-capabilities"],
            names: [
                "rdctl-no", "ibrs-all", "skip-l1dfl-vmentry", "ssb-no", "mds-no", "pschange-mc-no", "taa-no", "sbdr-ssdp-no", "fbsdp-no",
                "psdp-no", "fb-clear", "pbrsb-no", "gds-no", "rfds-no", "rfds-clear", "bhi-no", "its-no",
            ]),
        // Protection of the guest's kernel, entropy, timers and memory management.
        Group(names: [
            "smep", "smap", "umip", "rdrand", "rdseed", "rdtscp", "rdpid", "arat", "tsc-deadline", "tsc-adjust", "invpcid", "fsgsbase",
            "pdpe1gb", "erms", "fsrm",
        ]),
        // QEMU exposes the CPUID leaf that XSAVE needs only if one of its extensions is enabled.
        Group(prerequisites: ["xsave", "xsaveopt"], names: ["xsave", "xsaveopt"]),
        Group(prerequisites: ["xsave"], names: ["xsavec", "xgetbv1", "xsaveerptr", "pku", "avx"]),
        Group(prerequisites: ["xsavec"], names: ["xsaves", "xfd"]),
        Group(prerequisites: ["avx"], names: ["f16c", "fma", "avx2", "vaes", "vpclmulqdq"]),
        Group(prerequisites: ["avx2"], names: ["avx-vnni", "avx-vnni-int8", "avx-vnni-int16", "avx-ifma", "avx-ne-convert"]),
        Group(prerequisites: ["avx2"] + avx512, names: avx512),
        Group(
            prerequisites: ["avx512f"],
            names: [
                "avx512ifma", "avx512vbmi", "avx512vbmi2", "avx512vnni", "avx512bitalg", "avx512-vpopcntdq", "avx512-bf16", "avx512-fp16",
                "avx512-vp2intersect",
            ]),
        Group(prerequisites: ["xfd", amxLeaves, "amx-tile"], names: [amxLeaves, "amx-tile"]),
        Group(prerequisites: ["amx-tile"], names: ["amx-bf16", "amx-int8", "amx-fp16", "amx-complex"]),
        // Other instructions.
        Group(names: [
            "bmi1", "bmi2", "abm", "movbe", "adx", "sha-ni", "gfni", "3dnowprefetch", "clflushopt", "clwb", "clzero", "cldemote",
            "wbnoinvd", "movdiri", "movdir64b", "serialize", "sse4a", "misalignsse", "cr8legacy", "cmpccxadd", "fzrm", "fsrs", "fsrc",
            "prefetchi", "prefetchiti",
        ]),
        // Newer mitigations.
        Group(names: [
            "ibrs", "auto-ibrs", "stibp-always-on", "amd-psfd", "sbpb", "ibpb-brtype", "srso-no", "srso-user-kernel-no", "verw-clear",
            "tsa-sq-no", "tsa-l1-no", "lfence-always-serializing", "null-sel-clr-base", "no-nested-data-bp", "intel-psfd", "ipred-ctrl",
            "rrsba-ctrl", "bhi-ctrl", "mcdt-no",
        ]),
    ]

    /// Every feature of the catalog.
    public static let all = Set(groups.flatMap(\.names))

    /// The features of the catalog that a guest can use if its CPU offers `available`, in the order of the catalog.
    static func usable(among available: Set<String>) -> [String] {
        var available = available
        return groups.flatMap { group -> [String] in
            guard group.prerequisites.allSatisfy(available.contains) else {
                available.subtract(group.names)
                return []
            }
            return group.names.filter(available.contains)
        }
    }
}
