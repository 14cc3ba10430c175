// swift-tools-version:6.2
import PackageDescription

// The map of the design, in the order of the folders of Sources. Arrows run from the programs inward to ClusterModel; clients are leaves that
// know no failover.

let strict: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let lifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let subprocess = Target.Dependency.product(name: "Subprocess", package: "swift-subprocess")
let systemPackage = Target.Dependency.product(name: "SystemPackage", package: "swift-system")
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioFoundation = Target.Dependency.product(name: "NIOFoundationEssentialsCompat", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let nioWebSocket = Target.Dependency.product(name: "NIOWebSocket", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let grdb = Target.Dependency.product(name: "GRDB", package: "GRDB.swift")
let crypto = Target.Dependency.product(name: "Crypto", package: "swift-crypto")
let cryptoExtras = Target.Dependency.product(name: "CryptoExtras", package: "swift-crypto")
let yams = Target.Dependency.product(name: "Yams", package: "Yams")

/// A library of ours: the last part of its path under Sources is its name.
func library(_ path: String, _ dependencies: [Target.Dependency] = [], resources: [Resource]? = nil) -> Target {
    .target(name: name(path), dependencies: dependencies, path: "Sources/" + path, resources: resources, swiftSettings: strict)
}
func program(_ path: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(name: name(path), dependencies: dependencies, path: path, swiftSettings: strict)
}
func tests(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict)
}
func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

let package = Package(
    name: "apus",
    products: [
        .executable(name: "apus", targets: ["apus"]),
        .executable(name: "apusd", targets: ["apusd"]),
        .executable(name: "apus-checkpoint", targets: ["apus-checkpoint"]),
        .executable(name: "apus-diskd", targets: ["apus-diskd"]),
        .executable(name: "apus-heartbeat", targets: ["apus-heartbeat"]),
        .executable(name: "apus-relay", targets: ["apus-relay"]),
        .executable(name: "apus-watchdog", targets: ["apus-watchdog"]),
        .executable(name: "apus-lab-client", targets: ["LabClient"]),
        .executable(name: "apus-simulate", targets: ["Simulate"]),
        .executable(name: "apus-bench", targets: ["Bench"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.2"),
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-system", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.35.2"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.2"),
    ],
    targets: [
        // Values, and rules over them: no clock, no randomness, no I/O.
        library("Rules/ClusterModel"),
        library("Rules/ClusterRules", ["ClusterModel"]),
        library("Rules/ApplyRules", ["ClusterModel", "ClusterRules"]),
        library("Rules/CheckpointRules"),
        library("Rules/MachineRules", ["ClusterModel"]),
        library("Rules/MigrationRules", ["ClusterModel", "MachineRules"]),
        library("Rules/ReservationRules"),
        library("Rules/Validation", ["ClusterModel"]),

        // C; all but zlib and CLocalDisk are imported by exactly one target.
        // No pkgConfig: Corosync's asks for -pthread by way of libqb, which SwiftPM refuses with a warning.
        .systemLibrary(
            name: "CCorosync", path: "Sources/Clients/C/CCorosync",
            providers: [.apt(["libcfg-dev", "libcmap-dev", "libcorosync-common-dev", "libcpg-dev", "libvotequorum-dev"])]),
        .systemLibrary(name: "CCeph", path: "Sources/Clients/C/CCeph", providers: [.apt(["librados-dev", "librbd-dev"])]),
        .systemLibrary(name: "CCrypt", path: "Sources/Clients/C/CCrypt", providers: [.apt(["libcrypt-dev"])]),
        .systemLibrary(name: "CEpoll", path: "Sources/Clients/C/CEpoll"),
        .systemLibrary(name: "CISCSI", path: "Sources/Clients/C/CISCSI", providers: [.apt(["libiscsi-dev"])]),
        .systemLibrary(name: "CLDAP", path: "Sources/Clients/C/CLDAP", providers: [.apt(["libldap-dev"])]),
        .systemLibrary(name: "CMalloc", path: "Sources/Clients/C/CMalloc"),
        .systemLibrary(name: "CNBD", path: "Sources/Clients/C/CNBD", providers: [.apt(["libnbd-dev"])]),
        .systemLibrary(name: "COpenSSL", path: "Sources/Clients/C/COpenSSL", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CZlib", path: "Sources/Clients/C/CZlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(name: "CZstd", path: "Sources/Clients/C/CZstd", providers: [.apt(["libzstd-dev"])]),
        .target(name: "CPAM", path: "Sources/Clients/C/CPAM", linkerSettings: [.linkedLibrary("pam")]),
        .target(name: "CBlockDevice", path: "Sources/Clients/C/CBlockDevice"),
        .target(name: "CLocalDisk", path: "Sources/Clients/C/CLocalDisk"),
        .target(name: "CPacketSocket", path: "Sources/Clients/C/CPacketSocket"),
        .target(name: "CProcess", path: "Sources/Clients/C/CProcess"),
        .target(name: "CTCPWindow", path: "Sources/Clients/C/CTCPWindow"),

        // Clients of one thing each.
        library("Clients/ByteStreams", [nioCore, nioPosix, nioWebSocket]),
        library("Clients/DurableFiles"),
        library("Clients/UnixSockets"),
        library("Clients/Executors"),
        library("Clients/Processes", [subprocess, systemPackage]),
        library("Clients/Corosync", ["CCorosync", "ClusterModel", "DurableFiles", "Executors", "Processes"]),
        library("Clients/QMP", ["ClusterModel", "Executors", "UnixSockets", logging, nioCore, nioPosix]),
        library("Clients/QEMU", ["CProcess", "ClusterModel", "Executors", "Processes", "QMP", "StreamCompression", "UnixSockets"]),
        // The compressed blocks and the bandwidth limit of a memory stream.
        library("Clients/StreamCompression", ["CZstd"]),
        library("Clients/SCSI", ["ClusterModel"]),
        library("Clients/ISCSI", ["CISCSI", "SCSI"]),
        library("Clients/Ceph", ["CCeph", "ClusterModel", "EmulatedDisks", "Executors", "ReservationRules", "SCSI"]),
        library("Clients/KernelDisks", ["CBlockDevice", "ClusterModel", "Executors", "Processes", "SCSI"]),
        library("Clients/EmulatedDisks", ["CLocalDisk", "ClusterModel", "DurableFiles", "Executors", "SCSI"]),
        // The steps that `apus` and the node service share to prepare a host.
        library("Clients/HostSetup", ["ClusterModel", "DurableFiles", "EmulatedDisks", "Processes"]),
        library("Clients/FenceAgents", ["ClusterModel", "Processes"]),
        // What is told outside of the cluster: webhooks and mail.
        library(
            "Clients/Notifications",
            [
                "ClusterModel", "Executors", "Processes", crypto, nioCore, nioHTTP1, nioPosix, nioSSL,
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
            ]),
        // People who have signed in at somebody else's.
        library(
            "Clients/OpenIDConnect",
            [
                "ClusterModel", "Executors", crypto, cryptoExtras, nioCore, nioFoundation, nioHTTP1,
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
            ]),
        // The accounts and groups of Active Directory and LDAP servers.
        library("Clients/LDAP", ["CLDAP", "ClusterModel", "Executors"]),
        library("Clients/NBD"),
        library("Clients/NBDClient", ["CNBD", "Executors", "UnixSockets"]),
        // What a cloud image is told at its first start.
        library("Clients/CloudInitSeed", ["ClusterModel"]),
        // By which files are known whole, and what manifests say of them.
        library("Clients/Checksums", ["ClusterModel", crypto]),
        library("Clients/TarArchives"),
        library(
            "Clients/DiskImages",
            ["ByteStreams", "Checksums", "DurableFiles", "Executors", "NBD", "NBDClient", "Processes", "TarArchives", "UnixSockets"]),
        // The libvirt and Proxmox VE hosts from which VMs are imported, and the transfer of their disks.
        library("Clients/SourceHosts", ["Processes"]),
        library(
            "Clients/SourceDisks", ["DiskImages", "Executors", "Processes", "SourceHosts", crypto],
            resources: [.embedInCode("Agent/agent.py")]),
        // The recovery points of a replica.
        library("Clients/RecoveryPoints", ["CZlib", "DiskImages", "Executors", crypto]),
        // Backups: repositories of restic, and disks as files that it copies.
        library(
            "Clients/Restic", ["ClusterModel", "DiskImages", "DurableFiles", "Executors", "NBDClient", "Processes", crypto, systemPackage]),
        // Whether the host takes a user's password for right.
        library("Clients/PAM", ["CPAM", "Executors"]),
        // The host's watchdog, and the quorum and leases by which it is fed.
        library("Clients/Watchdog", ["Corosync"]),
        // What the node service and apus-diskd say to each other.
        library("Clients/DataPath", ["ClusterModel", "DurableFiles", "Executors", "SCSI", "UnixSockets"]),
        // The checkpoints of a fault-tolerant VM: QEMU's stream, the link between two relays, and their control protocol.
        library("Clients/Checkpoints", ["Executors", "UnixSockets"]),
        library("Clients/SharedDisks", ["ClusterModel", "CZlib", "DurableFiles", "Executors", "SCSI", crypto]),
        library("Clients/ClusterStore", ["ClusterModel", "DurableFiles", "Executors", grdb]),
        library("Clients/SwitchoverFrames", ["CPacketSocket", "ClusterModel", "Executors"]),
        library(
            "Clients/NodeIdentity",
            [
                "ClusterModel", "DurableFiles", crypto,
                .product(name: "X509", package: "swift-certificates"),
                .product(name: "SwiftASN1", package: "swift-asn1"),
            ]),

        // How a node is spoken to, and what an administrator reads.
        library("API/ClusterAPI", ["ClusterModel", "Executors", "Validation"]),
        library("API/VMDefinitions", ["ClusterModel", yams]),
        // The files of `apus apply` and `apus export`.
        library("API/Manifests", ["ApplyRules", "ClusterAPI", "ClusterModel", "VMDefinitions", yams]),
        // Machines of other products: what they become here.
        library("API/VMImport", ["Checksums", "ClusterAPI", "ClusterModel", "SourceHosts", "TarArchives", "VMDefinitions"]),
        library("API/ValidationReport", ["ClusterAPI", "ClusterModel", "DurableFiles", "Executors", "Validation"]),
        library(
            "API/NodeClient",
            [
                "ClusterAPI", "ClusterModel", "Executors", "NodeIdentity", nioCore, nioFoundation, nioHTTP1, nioPosix, nioSSL,
                "ByteStreams", nioTLS, nioWebSocket,
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
            ]),
        library(
            "API/NodeServer",
            [
                "ApplyRules", "Manifests", "VMDefinitions",
                "ByteStreams", "ClusterAPI", "ClusterModel", "CZlib", "DurableFiles", "Executors", "NodeIdentity", crypto, lifecycle,
                logging, nioPosix,
                nioCore, nioFoundation, nioHTTP1, nioSSL, nioTLS, nioWebSocket, .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdCore", package: "hummingbird"), .product(name: "NIOHTTP2", package: "swift-nio-http2"),
                .product(name: "NIOHTTPTypes", package: "swift-nio-extras"),
                .product(name: "NIOHTTPTypesHTTP2", package: "swift-nio-extras"),
            ]),

        // The process that carries machines' reads and writes. It decides nothing, and outlives the node service.
        library("Node/DataPathServer", ["CEpoll", "ClusterModel", "DataPath", "EmulatedDisks", "ISCSI", "NBD", "SCSI", "UnixSockets"]),

        // The process that carries a machine's memory to another node. It decides nothing, and outlives the node service.
        library("Node/MemoryRelay", ["COpenSSL", "CTCPWindow", "StreamCompression", "UnixSockets"]),

        // The process that holds the output of a fault-tolerant VM until its standby has the checkpoint. It outlives the node service.
        library(
            "Node/CheckpointRelay",
            ["CLocalDisk", "CheckpointRules", "Checkpoints", "ClusterModel", "Executors", "NBD", "NBDClient", "UnixSockets"]),

        // The process that writes the storage heartbeat, and suspends guests if the node service cannot. It outlives the node service.
        library(
            "Node/Heartbeat",
            [
                "ClusterModel", "ClusterRules", "DataPath", "Executors", "KernelDisks", "MachineRules", "QEMU", "SCSI", "SharedDisks",
                "Watchdog",
            ]),

        // Actors: facts become decisions, decisions become calls.
        library(
            "Node/Membership",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "ClusterStore", "Corosync", "DurableFiles", "Executors", "NodeClient",
                "NodeIdentity", "SCSI", "SharedDisks", crypto, logging,
            ]),

        // The components of apusd. Each depends only on those above it.
        library(
            "Node/NodeContext",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DurableFiles", "Executors", "ISCSI", "MachineRules", "Membership",
                "NodeClient", "NodeIdentity", "SCSI", "SharedDisks", "VMDefinitions", "ValidationReport", "Watchdog", logging, yams,
            ]),
        library(
            "Node/SiteLink",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "Executors", "Membership", "NodeContext", "NodeIdentity", logging, nioCore,
                nioPosix, nioSSL,
            ]),
        library(
            "Node/NodeHost",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DurableFiles", "Executors", "Heartbeat", "KernelDisks", "MachineRules",
                "Membership", "NodeClient", "NodeContext", "Processes", "QEMU", "Watchdog", logging, nioCore, nioPosix,
            ]),
        library(
            "Node/NodeStorage",
            [
                "Ceph", "Checksums", "ClusterAPI", "ClusterModel", "ClusterRules", "DataPath", "DiskImages", "DurableFiles",
                "EmulatedDisks", "Executors", "Heartbeat", "ISCSI", "KernelDisks", "MachineRules", "Membership", "NodeClient",
                "NodeContext", "NodeHost",
                "Processes", "QEMU", "Restic", "SCSI", "SharedDisks", "VMDefinitions", crypto, logging, systemPackage,
            ]),
        library(
            "Node/NodeUsers",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DurableFiles", "Executors", "Membership", "NodeContext", "NodeIdentity",
                "OpenIDConnect", "LDAP", "PAM", "CCrypt", crypto, cryptoExtras, logging,
            ]),
        library(
            "Node/VMProcess",
            [
                "ByteStreams", "Checkpoints", "CloudInitSeed", "ClusterAPI", "ClusterModel", "ClusterRules", "DiskImages", "Executors",
                "MachineRules", "MigrationRules", "NBDClient", "NodeClient", "NodeContext", "NodeHost", "QEMU", "QMP", "StreamCompression",
                "SwitchoverFrames", logging,
            ]),
        library(
            "Node/VMMigration",
            [
                "ClusterAPI", "ClusterModel", "DurableFiles", "Executors", "MachineRules", "MigrationRules", "NodeContext", "NodeHost",
                "NodeIdentity", "NodeStorage", "QEMU", "QMP", "StreamCompression", "SwitchoverFrames", "VMProcess", logging,
            ]),
        library(
            "Node/VMFaultTolerance",
            [
                "Checkpoints", "ClusterAPI", "ClusterModel", "ClusterRules", "Executors", "MachineRules", "Membership", "MigrationRules",
                "NodeClient", "NodeContext", "NodeStorage", "QEMU", "QMP", "SharedDisks", "VMProcess", logging,
            ]),
        library(
            "Node/VMRuntime",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DataPath", "DiskImages", "DurableFiles", "Executors", "MachineRules",
                "Membership", "MigrationRules", "NBDClient", "NodeClient", "NodeContext", "NodeHost", "NodeStorage", "QEMU", "QMP",
                "Restic", "SharedDisks", "SwitchoverFrames", "VMDefinitions", "VMFaultTolerance", "VMMigration", "VMProcess", logging,
            ]),
        library(
            "Node/ConnectionReset",
            [
                "ClusterAPI", "ClusterModel", "Executors", "NodeClient", "NodeContext", "NodeHost", "Processes", "QEMU", "SwitchoverFrames",
                "VMProcess", "VMRuntime", logging,
            ]),
        library(
            "Node/VMBackup",
            [
                "CloudInitSeed", "ClusterAPI", "ClusterModel", "ClusterRules", "DiskImages", "DurableFiles", "EmulatedDisks", "Executors",
                "MachineRules", "Membership", "NBDClient", "NodeClient", "NodeContext", "NodeHost", "NodeStorage", "Processes", "QEMU",
                "QMP", "Restic", "SharedDisks", "VMDefinitions", "VMMigration", "VMProcess", "VMRuntime", logging,
            ]),
        library(
            "Node/VMImporter",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DiskImages", "DurableFiles", "Executors", "MachineRules", "Membership",
                "NodeClient", "NodeContext", "NodeStorage", "Processes", "SourceDisks", "SourceHosts", "VMImport", "VMRuntime", crypto,
                logging,
            ]),
        library(
            "Node/VMReplication",
            [
                "ByteStreams", "CZlib", "ClusterAPI", "ClusterModel", "ClusterRules", "DataPath", "DiskImages", "DurableFiles", "Executors",
                "MachineRules", "Membership", "MigrationRules", "NBDClient", "NodeClient", "NodeContext", "NodeHost", "NodeStorage", "QEMU",
                "QMP", "RecoveryPoints", "SiteLink", "StreamCompression", "UnixSockets", "VMDefinitions", "VMMigration", "VMProcess",
                "VMRuntime", logging,
            ]),
        library(
            "Node/Failover",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "Executors", "FenceAgents", "Heartbeat", "Membership", "NodeClient",
                "NodeContext", "NodeHost", "NodeStorage", "SCSI", "SharedDisks", "Watchdog", logging,
            ]),
        library(
            "Node/ClusterAdmin",
            [
                "Ceph", "Checksums", "ClusterAPI", "ClusterModel", "ClusterRules", "Corosync", "DiskImages", "EmulatedDisks", "Executors",
                "FenceAgents", "HostSetup", "Membership", "NodeClient", "NodeContext", "NodeHost", "NodeIdentity", "NodeStorage",
                "Notifications", "PAM",
                "Processes", "QEMU", "SCSI", "SharedDisks", "VMBackup", "VMRuntime", "Validation", "ValidationReport", logging, nioSSL,
            ]),
        library(
            "Node/NodeMonitoring",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DataPath", "DiskImages", "DurableFiles", "Executors", "Membership",
                "NodeClient",
                "NodeContext",
                "NodeHost", "NodeStorage", "QEMU", "VMMigration", "VMRuntime", logging,
            ]),
        library(
            "Node/NodeValidation",
            [
                "Ceph", "ClusterAPI", "ClusterModel", "ClusterRules", "Corosync", "DurableFiles", "EmulatedDisks", "Executors", "ISCSI",
                "DiskImages", "KernelDisks", "Membership",
                "MigrationRules", "NodeClient", "NodeContext", "NodeHost", "NodeIdentity", "NodeStorage", "Processes", "QEMU", "SCSI",
                "SharedDisks", "SwitchoverFrames", "UnixSockets", "VMMigration", "VMProcess", "Validation", "ValidationReport", lifecycle,
                logging, nioCore, nioPosix, nioSSL,
            ]),
        library(
            "Node/NodeService",
            [
                "ClusterAPI", "ClusterAdmin", "ClusterModel", "ClusterRules", "ConnectionReset", "DataPath", "DurableFiles", "Executors",
                "Failover", "Membership", "NodeContext",
                "NodeHost", "NodeMonitoring", "NodeStorage", "NodeUsers", "QEMU", "SharedDisks", "SiteLink", "VMBackup", "VMImporter",
                "VMReplication", "VMRuntime", "ValidationReport", lifecycle, logging,
            ]),

        // What users run.
        program(
            "Sources/Programs/apus",
            [
                "ByteStreams", "ClusterAPI", "ClusterModel", "DurableFiles", "Executors", "HostSetup", "Lab", "NodeClient", "Processes",
                "SourceHosts", "VMDefinitions", "VMImport", "Validation", "ValidationReport", argumentParser,
            ]),
        program(
            "Sources/Programs/apusd",
            [
                "CMalloc", "ClusterAPI", "ClusterModel", "Executors", "ISCSI", "Membership", "NodeContext", "NodeIdentity", "NodeServer",
                "NodeService", "NodeValidation",
                argumentParser,
                lifecycle, logging,
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ]),
        program(
            "Sources/Programs/apus-diskd", ["Ceph", "ClusterModel", "DataPath", "DataPathServer", "EmulatedDisks", "ISCSI", argumentParser]),
        program("Sources/Programs/apus-checkpoint", ["CheckpointRelay", "Checkpoints", "ClusterModel", argumentParser]),
        program("Sources/Programs/apus-heartbeat", ["ClusterModel", "Heartbeat", argumentParser]),
        program("Sources/Programs/apus-relay", ["ClusterModel", "MemoryRelay", argumentParser]),
        program("Sources/Programs/apus-watchdog", ["ClusterModel", "ClusterRules", "Watchdog", argumentParser]),

        // A data centre on one machine, a simulated one, and chance that replays.
        library("Testing/Lab", ["ClusterAPI", "ClusterModel", "Executors", "NodeClient", "Processes", "UnixSockets"]),
        program("Sources/Testing/LabClient", ["CZlib", "UnixSockets", argumentParser]),
        library(
            "Testing/PackagedPrograms",
            ["apus", "apusd", "apus-checkpoint", "apus-diskd", "apus-heartbeat", "apus-relay", "apus-watchdog", "LabClient"]),
        library("Testing/SeededRandom"),
        library(
            "Testing/Simulation", ["CheckpointRules", "ClusterModel", "ClusterRules", "MachineRules", "ReservationRules", "SeededRandom"]),
        program("Sources/Testing/Simulate", ["Simulation", argumentParser]),
        program(
            "Sources/Testing/Bench",
            [
                "ClusterAPI", "ClusterModel", "ClusterRules", "DataPath", "Executors", "Lab", "NodeClient", "NodeIdentity", "Processes",
                "QEMU", "QMP", "Simulation", "Validation", argumentParser, logging,
            ]),

        // Pure, or with parts that need no lab.
        .target(
            name: "TestSupport", dependencies: ["ClusterModel", "Executors", "Processes"], path: "Tests/TestSupport", swiftSettings: strict),
        tests("ClusterModelTests", ["TestSupport", "ClusterModel"]),
        tests("ClusterRulesTests", ["TestSupport", "ClusterModel", "ClusterRules", "SeededRandom"]),
        tests("SimulationTests", ["TestSupport", "ClusterModel", "ClusterRules", "ReservationRules", "SeededRandom", "Simulation"]),
        tests("CheckpointRulesTests", ["CheckpointRules", "SeededRandom"]),
        tests("WatchdogTests", ["TestSupport", "Watchdog"]),
        tests("MachineRulesTests", ["TestSupport", "ClusterModel", "MachineRules", "SeededRandom"]),
        tests("MigrationRulesTests", ["TestSupport", "ClusterModel", "MachineRules", "MigrationRules", "SeededRandom"]),
        tests("ValidationTests", ["TestSupport", "ClusterModel", "NodeHost", "NodeValidation", "SCSI", "SeededRandom", "Validation"]),
        tests("ValidationReportTests", ["TestSupport", "ClusterAPI", "ClusterModel", "Validation", "ValidationReport"]),
        tests("VMDefinitionsTests", ["TestSupport", "ClusterModel", "SeededRandom", "VMDefinitions"]),
        tests(
            "ApplyTests",
            ["TestSupport", "ApplyRules", "ClusterAPI", "ClusterModel", "ClusterRules", "Manifests", "SeededRandom", "VMDefinitions"],
            exclude: ["fields.yaml"]),
        tests("VMImportTests", ["Checksums", "ClusterModel", "SeededRandom", "VMDefinitions", "VMImport"]),
        tests("BenchTests", ["Bench", "SeededRandom"]),
        tests("DurableFilesTests", ["DurableFiles"]),
        tests("ExecutorsTests", ["TestSupport", "Executors"]),
        tests("ProcessesTests", ["Processes"]),
        tests("SCSITests", ["SCSI", "SeededRandom"]),
        tests("FenceAgentsTests", ["TestSupport", "ClusterModel", "FenceAgents"]),
        tests("NotificationsTests", ["TestSupport", "ClusterModel", "Notifications"]),
        tests("NBDTests", ["NBD"]),
        tests("NBDClientTests", ["TestSupport", "NBDClient", "Processes"]),
        tests(
            "DataPathServerTests",
            [
                "TestSupport", "ClusterModel", "DataPath", "DataPathServer", "EmulatedDisks", "ISCSI", "NBD", "SCSI", "SeededRandom",
                "SharedDisks", "UnixSockets",
            ]),
        tests("MemoryRelayTests", ["TestSupport", "MemoryRelay", "NodeIdentity", "SeededRandom", "StreamCompression", "UnixSockets"]),
        tests(
            "CheckpointTests",
            [
                "TestSupport", "Checkpoints", "Lab", "NBDClient", "Processes", "QMP", "SeededRandom", "UnixSockets", "apus-checkpoint",
                logging,
            ]),
        tests("CloudInitSeedTests", ["TestSupport", "CloudInitSeed", "ClusterModel"]),
        tests("DiskImagesTests", ["TestSupport", "Checksums", "DiskImages", "Executors", "Processes", "SeededRandom", subprocess]),
        tests("SourceDisksTests", ["DiskImages", "Executors", "Lab", "Processes", "SeededRandom", "SourceDisks", "SourceHosts"]),
        tests("RecoveryPointsTests", ["DiskImages", "RecoveryPoints", "SeededRandom"]),
        tests(
            "ResticTests", ["ClusterModel", "DiskImages", "NBDClient", "Restic", "TestSupport", subprocess], exclude: ["EmptyRepository"]),
        tests("QMPTests", ["TestSupport", "QMP", "UnixSockets", nioCore, nioPosix], exclude: ["Transcripts"]),
        tests("NodeIdentityTests", ["TestSupport", "NodeIdentity"]),
        tests("OpenIDConnectTests", ["TestSupport", "ClusterModel", "OpenIDConnect", crypto, cryptoExtras]),
        tests("LDAPTests", ["ClusterModel", "LDAP", "SeededRandom"]),
        tests("SiteLinkTests", ["ClusterAPI", "ClusterModel", "ClusterRules", "Executors", "SiteLink", logging]),
        tests("PAMTests", ["TestSupport", "PAM"]),
        tests(
            "ControllerTests",
            [
                "TestSupport", "ClusterAPI", "ClusterModel", "ClusterRules", "Executors", "Failover", "Heartbeat", "MachineRules",
                "Membership", "NodeClient", "NodeContext", "NodeHost", "NodeStorage", "QEMU", "SCSI", "SeededRandom", "SharedDisks",
                "UnixSockets", "VMBackup", "VMMigration", "VMProcess", "VMReplication", "VMRuntime", "Watchdog", logging,
            ]),
        tests(
            "NodeServiceTests",
            [
                "TestSupport", "ClusterAPI", "ClusterAdmin", "ClusterModel", "ClusterRules", "DataPath", "KernelDisks", "Membership",
                "NodeContext", "NodeHost", "NodeService",
                "NodeIdentity", "NodeMonitoring", "NodeStorage", "NodeUsers", "RecoveryPoints", "SeededRandom", "VMBackup", "VMProcess",
                "MachineRules", "Processes", "QMP", "VMImporter", "VMReplication", "VMRuntime", logging,
            ]),
        tests(
            "MembershipTests",
            [
                "TestSupport", "ClusterAPI", "ClusterModel", "ClusterRules", "Corosync", "Executors", "Membership", "NodeClient",
                "NodeIdentity", "NodeServer", "SeededRandom", "SharedDisks", "Validation", logging,
            ]),
        tests(
            "NodeServerTests",
            [
                "TestSupport", "apus", "ClusterAPI", "ClusterModel", "EmulatedDisks", "NodeClient", "NodeIdentity", "NodeServer",
                "NodeService", "NodeValidation", "SeededRandom", "Validation", argumentParser, lifecycle, logging,
            ]),
        // A process of its own, to be killed and traced by the tests.
        program("Tests/StoreWriter", ["ClusterModel", "ClusterStore", "SeededRandom"]),
        tests("ClusterStoreTests", ["TestSupport", "ClusterModel", "ClusterStore", "SeededRandom", "StoreWriter", grdb]),

        // With the real thing at the other end.
        // Makes the client's calls from within a test node's network namespace.
        program("Tests/CorosyncProbe", ["Corosync", "Executors"]),
        tests("CorosyncTests", ["ClusterModel", "Corosync", "CorosyncProbe", "Executors", "TestSupport"]),
        program("Tests/CephProbe", ["Executors", "Ceph", "ClusterModel", "EmulatedDisks", "ReservationRules", "SCSI"]),
        tests("CephTests", ["CCeph", "Ceph", "ClusterModel", "ReservationRules"]),
        tests("KernelDisksTests", ["TestSupport", "ClusterModel", "KernelDisks", "SCSI", "SharedDisks"]),
        tests(
            "QEMUTests",
            [
                "TestSupport", "Checkpoints", "ClusterAPI", "ClusterModel", "QEMU", "QMP", "SeededRandom", "SwitchoverFrames",
                "UnixSockets", "VMProcess",
            ]),
        tests(
            "SwitchoverFramesTests",
            ["TestSupport", "ClusterAPI", "ClusterModel", "ConnectionReset", "QEMU", "SeededRandom", "SwitchoverFrames"]),
        tests(
            "SharedDisksTests",
            [
                "TestSupport", "CISCSI", "ClusterModel", "ClusterRules", "Executors", "ISCSI", "Membership", "SCSI", "SeededRandom",
                "SharedDisks", "apus-diskd",
            ]),
        .target(
            name: "LabTesting", dependencies: ["ClusterModel", "Lab", "QMP", "TestSupport", logging], path: "Tests/LabTesting",
            swiftSettings: strict),
        .target(
            name: "BrowserTesting",
            dependencies: [
                "TestSupport", "ClusterAPI", nioCore, nioFoundation, nioHTTP1, subprocess,
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
            ],
            path: "Tests/BrowserTesting", exclude: ["page.js"], swiftSettings: strict),
        tests("LabTests", ["CephProbe", "ClusterModel", "Lab", "LabTesting"]),
        tests(
            "ValidationLabTests",
            ["ClusterAPI", "ClusterModel", "Lab", "LabTesting", "NodeClient", "NodeValidation", "SCSI", "Validation"]),
        // The fixtures of the following targets. It is a test target, because release builds cannot import Testing.
        tests("ClusterTesting", ["ClusterAPI", "ClusterModel", "Lab", "LabTesting", "NodeClient"]),
        tests("QuorumLabTests", ["ClusterStore", "ClusterTesting", "Membership"]),
        tests("FailoverLabTests", ["ClusterTesting", "DataPath"]),
        tests("VMLabTests", ["ClusterTesting"]),
        tests("StorageLabTests", ["ClusterTesting"]),
        tests("BackupLabTests", ["ClusterTesting", crypto]),
        tests("SiteLabTests", ["ClusterTesting"]),
        tests("StormLabTests", ["ClusterTesting", "SeededRandom"]),
        tests(
            "ConsoleTests",
            [
                "BrowserTesting", "ClusterAPI", "ClusterModel", "ClusterStore", "Lab", "LabTesting", "NodeClient", "NodeMonitoring", crypto,
                logging,
            ]),
        tests(
            "MigrationTests", ["ClusterAPI", "ClusterModel", "Lab", "LabTesting", "NodeClient", "QMP", "Validation", logging]),
    ]
)

// An optimised program can fail where the same one without optimisation does not. So what carries the guests' data is optimised also in a debug
// build. All else is not, which takes a third of the time.
let dataPath = [
    "Ceph", "CheckpointRelay", "Checkpoints", "DataPath", "DataPathServer", "EmulatedDisks", "ISCSI", "NBD", "RecoveryPoints", "SCSI",
    "SharedDisks", "apus-diskd",
]
for target in package.targets where dataPath.contains(target.name) {
    target.swiftSettings?.append(.unsafeFlags(["-O"], .when(configuration: .debug)))
}

// SwiftPM recompiles a module only when a declared dependency changes. But the module also depends on the memory layout of the types in its
// indirect dependencies, so each target declares those too.
for target in package.targets {
    let direct = Set(target.dependencies.compactMap(\.targetName))
    target.dependencies += package.dependencyClosure(of: direct).subtracting(direct).sorted().map { .byName(name: $0) }
}

extension Package {
    /// Returns these targets and all targets that they depend on.
    func dependencyClosure(of names: Set<String>) -> Set<String> {
        let next = names.union(targets.filter { names.contains($0.name) }.flatMap { $0.dependencies.compactMap(\.targetName) })
        return next == names ? names : dependencyClosure(of: next)
    }

    /// Removes all targets that these do not need. `Lab/build.sh` appends a call to its copy of this file, because SwiftPM builds either all
    /// tests or none.
    func keepOnly(_ names: Set<String>) {
        var kept = dependencyClosure(of: names)
        if kept.contains("LabTesting") { kept.formUnion(dependencyClosure(of: ["PackagedPrograms"])) }
        targets.removeAll { !kept.contains($0.name) }
        products.removeAll { ($0 as? Product.Executable)?.targets.allSatisfy(kept.contains) == false }
    }
}

extension Target.Dependency {
    /// The name of the target, if it belongs to this package.
    var targetName: String? {
        guard case .byNameItem(let name, _) = self else { return nil }
        return name
    }
}
