import ClusterModel
import Foundation

/// A guest to be moved. Both sides run the same kernel, initramfs and processor model with the same devices.
struct GuestShape: Sendable {
    var memoryMiB: Int
    /// Rewrites this many megabytes, so many a second; nil leaves the guest idle.
    var dirty: (megabytes: Int, perSecond: Int)?
    /// Queue pairs of the network adapter. The guest has one vCPU for each.
    var queues = 1
    /// The model of the network adapter. Only ``ApusSide`` supports other models than virtio.
    var adapterModel = AdapterModel.virtio
    /// Whether the guest serves `apus-lab-client load`.
    var servesLoad = false
    /// Whether Apus encrypts the disk. For libvirt, use ``VirshSide/withLUKSDisk()``.
    var isEncrypted = false
    /// Whether Apus can hand the memory over to a new QEMU process.
    var hasSharedMemory = false
    /// The downtime that both tools may cause. The default is QEMU's and Apus's.
    var maxDowntimeMilliseconds = 300
    /// Kernel options that make the guest write to its disks.
    var diskWorkloads: [String] = []
    /// Whether the guest is paused for the whole migration.
    var migratesQuickly = false
    /// The initramfs of `Lab/guest/database.sh`; nil for a guest without PostgreSQL.
    var databaseInitrd: String?
    /// The kernel of ``EchoGuest``; nil boots Linux.
    var echoKernel: String?

    /// The time between two requests of the client. At 2 ms, an emulated Linux guest falls behind.
    var probeMilliseconds: Int { echoKernel == nil ? 10 : 2 }

    /// Words for the guest on its kernel's command line (Tests/README.md).
    var options: [String] {
        (dirty.map { ["apus.dirty=\($0.megabytes):\($0.perSecond)"] } ?? []) + (servesLoad ? ["apus.load=/dev/vda"] : []) + diskWorkloads
    }
    /// UDP echo ports, one for each queue.
    var echoPorts: [Int] { queues == 1 ? [7] : (0..<queues).map { 7_000 + $0 } }
    /// What its console says when it is ready to be moved.
    var readySign: String { databaseInitrd != nil ? "DATABASE" : dirty != nil ? "FILLED" : servesLoad ? "LOAD ready" : "BOOTED" }

    static let name = GuestIdentity().name
    static let mac = GuestIdentity().mac
    static let address = GuestIdentity().address
    static let cpuModel = "Nehalem"
    static let machineType = "pc-q35-7.2"
    static let diskMiB = 64
    /// The key of an encrypted disk, which holds only test data.
    static let diskKey = String(repeating: "be", count: 32)
}

/// The name and the addresses of one of the guests of a ``Side``.
struct GuestIdentity: Sendable {
    var number = 0

    var name: String { number == 0 ? "bench" : "bench\(number)" }
    var mac: String { String(format: "52:54:00:77:01:%02x", 10 + number) }
    var address: String { "10.77.1.\(10 + number)" }
}
