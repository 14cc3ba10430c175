import ClusterModel
import Foundation
import Validation
import ValidationReport

/// What the nodes are built of.
enum HardwareTests: TestFamily {
    static let tests = [
        NodeTest(InventoryCatalogue.firmware, .facts(firmware)),
        NodeTest(InventoryCatalogue.processors, .facts(processors)),
        NodeTest(InventoryCatalogue.memory, .facts(memory)),
        NodeTest(InventoryCatalogue.numa, .facts(numa)),
        NodeTest(InventoryCatalogue.pciDevices, .facts(pciDevices)),
    ]

    static func firmware(_ facts: CollectedFacts) -> TestOutcome {
        let rows = facts.answers.map { node -> [String] in
            let firmware = node.hardware.firmware
            return [
                node.node.rawValue, [firmware.systemVendor, firmware.systemProduct].compactMap { $0 }.joined(separator: " "),
                firmware.vendor ?? "", firmware.version ?? "", firmware.date ?? "", firmware.isUEFI.map { $0 ? "UEFI" : "BIOS" } ?? "",
                firmware.isSecureBoot.map { $0 ? "on" : "off" } ?? "",
            ]
        }
        return TestOutcome(
            facts.compare("firmware") { node in
                let firmware = node.hardware.firmware
                let text = [firmware.vendor, firmware.version].compactMap { $0 }.joined(separator: " ")
                return text.isEmpty ? nil : text
            },
            tables: [
                FactTable(
                    "Firmware",
                    columns: [
                        .init("Node"), .init("System"), .init("Vendor"), .init("Version"), .init("Date"), .init("Kind"),
                        .init("Secure Boot"),
                    ],
                    rows: rows)
            ])
    }

    static func processors(_ facts: CollectedFacts) -> TestOutcome {
        let rows = facts.answers.map { node -> [String] in
            let processors = node.hardware.processors
            return [
                node.node.rawValue, processors.model ?? "", processors.sockets.map(String.init) ?? "",
                processors.cores.map(String.init) ?? "",
                processors.threads.map(String.init) ?? "", processors.microcode ?? "", processors.hypervisor ?? "",
            ]
        }
        var findings = facts.compare("CPU model", fact: "processors") { $0.hardware.processors.model }
        let vendors = Set(facts.answers.compactMap(\.hardware.processors.vendor))
        if vendors.count > 1 {
            findings.append(
                ValidationFinding.warning(
                    .all,
                    """
                    The nodes have CPUs from different vendors (\(NodeList.text(vendors.sorted()))). Live migration between them is \
                    not possible.
                    """,
                    cure: "Use nodes with CPUs from one vendor, or migrate VMs only by quick migration after a shutdown."))
        }
        return TestOutcome(
            findings,
            tables: [
                FactTable(
                    "Processors",
                    columns: [
                        .init("Node"), .init("Model"), .init("Sockets", isNumber: true), .init("Cores", isNumber: true),
                        .init("Threads", isNumber: true), .init("Microcode"), .init("Hypervisor"),
                    ], rows: rows)
            ])
    }

    /// A node with less than this part of the largest cannot take over what that one ran.
    private static let comparable = 0.9

    static func memory(_ facts: CollectedFacts) -> TestOutcome {
        let largest = facts.answers.compactMap(\.hardware.memory.totalBytes).max() ?? 0
        let findings = facts.eachNode { node in
            let memory = node.hardware.memory
            guard let total = memory.totalBytes else { return node.unknown("memory") }
            let text = FigureText.bytes(total)
            if let errors = memory.uncorrectedErrors, errors > 0 {
                return .failure(
                    .node(node.node), "The memory of \(node.node) had \(counted(errors, "uncorrectable error")).",
                    cure: "Before you run VMs on the node, replace the memory module that `ras-mc-ctl --errors` reports.")
            }
            if let errors = memory.correctedErrors, errors > 0 {
                return .warning(
                    .node(node.node), "The memory of \(node.node) had \(counted(errors, "corrected error")).",
                    cure: "Monitor the memory module that `ras-mc-ctl --errors` reports, and replace it if the errors continue.")
            }
            if Double(total) < Double(largest) * comparable {
                return .warning(
                    .node(node.node), "\(node.node) has \(text) of memory, but the largest node has \(FigureText.bytes(largest)).")
            }
            return .pass(.node(node.node), "\(text).", figures: [Figure("Memory", Double(total), .bytes)])
        }
        return .judged(findings) { "memory is failing on \($0)" }
    }

    static func numa(_ facts: CollectedFacts) -> TestOutcome {
        let tables = facts.answers.filter { !$0.hardware.numaNodes.isEmpty }.map { node in
            FactTable(
                "NUMA nodes", node: node.node,
                columns: [.init("NUMA node", isNumber: true), .init("CPUs"), .init("Memory", isNumber: true)],
                rows: node.hardware.numaNodes.map { ["\($0.number)", $0.processors, FigureText.bytes($0.memoryBytes)] })
        }
        if tables.isEmpty { return .notApplicable("No node reports NUMA nodes.") }
        return TestOutcome(
            facts.compare("number of NUMA nodes") { $0.hardware.numaNodes.isEmpty ? nil : String($0.hardware.numaNodes.count) },
            tables: tables)
    }

    static func pciDevices(_ facts: CollectedFacts) -> TestOutcome {
        let tables = facts.answers.map { node in
            FactTable(
                "PCI devices", node: node.node,
                columns: [.init("Address"), .init("Class"), .init("Device"), .init("Driver"), .init("IOMMU group")],
                rows: node.hardware.pciDevices.map {
                    [$0.address, $0.classCode, $0.name ?? "\($0.vendorID):\($0.deviceID)", $0.driver ?? "", $0.iommuGroup ?? ""]
                })
        }
        if tables.allSatisfy({ $0.rows.isEmpty }) { return .notApplicable("No node has a PCI bus.") }
        let findings = facts.eachNode { node in
            // Classes 01 and 02 (PCI Code and ID Assignment): storage and network, which a node has in order to use them.
            let idle = node.hardware.pciDevices.filter {
                $0.driver == nil && ($0.classCode.hasPrefix("01") || $0.classCode.hasPrefix("02"))
            }
            guard let first = idle.first else { return .pass(.node(node.node), "\(counted(node.hardware.pciDevices.count, "device")).") }
            return .warning(
                .node(node.node),
                "\(idle.count == 1 ? "A storage or network device has" : "\(idle.count) storage or network devices have") no driver: "
                    + idle.map { "\($0.address) (\($0.vendorID):\($0.deviceID))" }.joined(separator: ", ") + ".",
                cure: "Check `lspci -k -s \(first.address)`. Install the driver or firmware package for the device, or disable the device.")
        }
        return TestOutcome(findings, tables: tables)
    }
}

/// What the node is built of.
struct HardwareFacts: Hashable, Sendable, Codable {
    var firmware = FirmwareFacts()
    var processors = ProcessorFacts()
    var memory = MemoryFacts()
    var numaNodes: [NUMANodeFacts] = []
    var pciDevices: [PCIDeviceFacts] = []
}

/// From `/sys/class/dmi/id` and `/sys/firmware/efi`.
struct FirmwareFacts: Hashable, Sendable, Codable {
    var vendor: String?
    var version: String?
    var date: String?
    var systemVendor: String?
    var systemProduct: String?
    var isUEFI: Bool?
    var isSecureBoot: Bool?
}

/// From `/proc/cpuinfo` and `/sys/devices/system/cpu`.
struct ProcessorFacts: Hashable, Sendable, Codable {
    /// As uname(2) has it: `x86_64`.
    var architecture: String?
    /// `GenuineIntel`, `AuthenticAMD`.
    var vendor: String?
    var model: String?
    /// As the kernel counts them: processor family, model number and stepping.
    var family: Int?
    var modelNumber: Int?
    var stepping: Int?
    var microcode: String?
    var sockets: Int?
    var cores: Int?
    /// Logical processors that are online.
    var threads: Int?
    /// Flags as the kernel names them (`vmx`, `avx2`), sorted.
    var features: [String] = []
    /// The hypervisor this node itself runs under, as CPUID says; nil on bare metal.
    var hypervisor: String?
    /// Vulnerabilities and what the kernel does about each.
    var mitigations: [String: String] = [:]
}

/// From `/proc/meminfo` and `/sys/kernel/mm/hugepages`.
struct MemoryFacts: Hashable, Sendable, Codable {
    var totalBytes: UInt64?
    var availableBytes: UInt64?
    var swapTotalBytes: UInt64?
    var swapFreeBytes: UInt64?
    var hugepages: [HugepageFacts] = []
    /// The chosen word of `/sys/kernel/mm/transparent_hugepage/enabled`.
    var transparentHugepages: String?
    /// Errors that memory controllers counted (EDAC); nil without such a driver.
    var correctedErrors: Int?
    var uncorrectedErrors: Int?
}

/// Reserved pages of one size.
struct HugepageFacts: Hashable, Sendable, Codable {
    var pageBytes: UInt64
    var total: Int
    var free: Int
}

struct NUMANodeFacts: Hashable, Sendable, Codable {
    var number: Int
    /// As in `/sys/devices/system/node/node0/cpulist`: `0-7,16-23`.
    var processors: String
    var memoryBytes: UInt64
}

/// A line of lspci(8), read from `/sys/bus/pci/devices`.
struct PCIDeviceFacts: Hashable, Sendable, Codable {
    /// `0000:00:1f.2`.
    var address: String
    /// Class, vendor and device as hexadecimal numbers: `0200`, `8086`, `1572`.
    var classCode: String
    var vendorID: String
    var deviceID: String
    /// From the hwdata list where it is installed.
    var name: String?
    var driver: String?
    var iommuGroup: String?
}

/// What the node is built of, from `/proc` and `/sys`.
enum HardwareCollector {
    static func collect(_ reader: inout FactReader) -> HardwareFacts {
        var facts = HardwareFacts()
        facts.firmware = firmware(&reader)
        facts.processors = processors(&reader)
        facts.memory = memory(&reader)
        facts.numaNodes = numa(reader)
        facts.pciDevices = pciDevices(reader)
        return facts
    }

    private static func firmware(_ reader: inout FactReader) -> FirmwareFacts {
        var facts = FirmwareFacts()
        let dmi = "/sys/class/dmi/id"
        facts.isUEFI = reader.exists("/sys/firmware/efi")
        guard reader.exists(dmi) else {
            reader.note("firmware", "\(dmi) does not exist: the host has no SMBIOS tables.")
            return facts
        }
        facts.vendor = reader.optionalLine(dmi + "/bios_vendor")
        facts.version = reader.optionalLine(dmi + "/bios_version")
        facts.date = reader.optionalLine(dmi + "/bios_date")
        facts.systemVendor = reader.optionalLine(dmi + "/sys_vendor")
        facts.systemProduct = reader.optionalLine(dmi + "/product_name")
        // UEFI 2.10, 3.3: the variable SecureBoot of the global namespace; the first four bytes are its attributes.
        let variable = "/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"
        if let bytes = FileManager.default.contents(atPath: variable), bytes.count == 5 { facts.isSecureBoot = bytes.last == 1 }
        return facts
    }

    private static func processors(_ reader: inout FactReader) -> ProcessorFacts {
        var facts = reader.text("/proc/cpuinfo", for: "processors").map(ProcessorText.facts) ?? ProcessorFacts()
        var names = utsname()
        if uname(&names) == 0 { facts.architecture = withUnsafeBytes(of: &names.machine) { Self.text($0) } }
        if let kind = reader.optionalLine("/sys/hypervisor/type") {
            facts.hypervisor = kind
        } else if facts.features.contains("hypervisor") {
            facts.hypervisor = reader.optionalLine("/sys/class/dmi/id/sys_vendor") ?? "unknown"
        }
        let folder = "/sys/devices/system/cpu/vulnerabilities"
        for name in reader.names(in: folder) { facts.mitigations[name] = reader.optionalLine("\(folder)/\(name)") }
        return facts
    }

    static func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }

    private static func memory(_ reader: inout FactReader) -> MemoryFacts {
        var facts = MemoryFacts()
        let values = reader.text("/proc/meminfo", for: "memory").map(SettingText.memory) ?? [:]
        facts.totalBytes = values["MemTotal"]
        facts.availableBytes = values["MemAvailable"]
        facts.swapTotalBytes = values["SwapTotal"]
        facts.swapFreeBytes = values["SwapFree"]
        facts.transparentHugepages = reader.optional("/sys/kernel/mm/transparent_hugepage/enabled").flatMap(SettingText.chosen)
        let folder = "/sys/kernel/mm/hugepages"
        for name in reader.names(in: folder) {
            // `hugepages-2048kB`
            guard let size = name.split(separator: "-").last.flatMap({ UInt64($0.dropLast(2)) }), size <= 1 << 40,
                let total = reader.optionalNumber("\(folder)/\(name)/nr_hugepages"),
                let free = reader.optionalNumber("\(folder)/\(name)/free_hugepages")
            else { continue }
            facts.hugepages.append(HugepageFacts(pageBytes: size * 1_024, total: total, free: free))
        }
        facts.hugepages.sort { $0.pageBytes < $1.pageBytes }
        let controllers = reader.names(in: "/sys/devices/system/edac/mc").filter { $0.hasPrefix("mc") }
        func errors(_ file: String) -> Int? {
            let counts = controllers.compactMap { reader.optionalNumber("/sys/devices/system/edac/mc/\($0)/\(file)") }
            return counts.isEmpty ? nil : counts.reduce(0) { $0.addingReportingOverflow($1).partialValue }
        }
        facts.correctedErrors = errors("ce_count")
        facts.uncorrectedErrors = errors("ue_count")
        return facts
    }

    private static func numa(_ reader: FactReader) -> [NUMANodeFacts] {
        let folder = "/sys/devices/system/node"
        let numbers = reader.names(in: folder).compactMap { $0.hasPrefix("node") ? Int($0.dropFirst(4)) : nil }.sorted()
        return numbers.map { number in
            let memory = reader.optional("\(folder)/node\(number)/meminfo").map(SettingText.memory)?["MemTotal"] ?? 0
            return NUMANodeFacts(
                number: number, processors: reader.optionalLine("\(folder)/node\(number)/cpulist") ?? "", memoryBytes: memory)
        }
    }

    private static func pciDevices(_ reader: FactReader) -> [PCIDeviceFacts] {
        let folder = "/sys/bus/pci/devices"
        return reader.names(in: folder).prefix(4_096).map { address in
            func number(_ file: String, digits: Int) -> String {
                String((reader.optionalLine("\(folder)/\(address)/\(file)") ?? "").dropFirst(2).prefix(digits))
            }
            var device = PCIDeviceFacts(
                address: address, classCode: number("class", digits: 4), vendorID: number("vendor", digits: 4),
                deviceID: number("device", digits: 4))
            device.driver = reader.linkName("\(folder)/\(address)/driver")
            device.iommuGroup = reader.linkName("\(folder)/\(address)/iommu_group")
            return device
        }
    }
}
