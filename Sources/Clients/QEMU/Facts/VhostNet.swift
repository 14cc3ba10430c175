public import ClusterModel
import Glibc

/// Whether the host's kernel can process the packets of network adapters in place of QEMU (vhost-net).
public enum VhostNet: Hashable, Sendable {
    /// - Parameter supportsQueueReset: Whether the kernel offers `VIRTIO_F_RING_RESET`, as Linux does from 6.3 on.
    case available(supportsQueueReset: Bool)
    /// - Parameter reason: A clause.
    case unavailable(reason: String)

    /// Why it cannot be used; nil if it can.
    public var problem: String? { if case .unavailable(let reason) = self { reason } else { nil } }

    /// Whether a VM can use it. Before ``HardwareLayout/paravirtual`` guests are offered queue reset, and a backend without that feature
    /// would break their migration.
    public func supports(_ layout: HardwareLayout) -> Bool {
        guard case .available(let supportsQueueReset) = self else { return false }
        return supportsQueueReset || layout >= .paravirtual
    }

    /// Opens the device and reads its features.
    static func probe(_ path: String) -> VhostNet {
        let descriptor = open(path, O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else { return .unavailable(reason: "\(path) cannot be opened: \(systemMessage(errno))") }
        defer { close(descriptor) }
        let getFeatures: UInt = 0x8008_AF00  // VHOST_GET_FEATURES in linux/vhost.h
        var features: UInt64 = 0
        guard ioctl(descriptor, getFeatures, &features) == 0 else {
            return .unavailable(reason: "\(path) does not report its features: \(systemMessage(errno))")
        }
        return .available(supportsQueueReset: features & (1 << 40) != 0)
    }
}
