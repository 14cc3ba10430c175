/// A virtio device of a VM (qapi/virtio.json, `VirtioInfo`).
public struct QMPVirtioDevice: Sendable, Decodable {
    /// The QOM path.
    public var path: String
    /// The kind of device, such as `virtio-net`.
    public var name: String
}

/// One queue of a virtio device (qapi/virtio.json, `VirtQueueStatus`).
public struct QMPVirtioQueue: Sendable, Decodable {
    /// The current number of entries.
    public var size: Int

    private enum CodingKeys: String, CodingKey { case size = "vring-num" }
}

extension QMPCommands {
    /// Lists the virtio devices.
    public struct QueryVirtioDevices: QMPCommand {
        public typealias Reply = [QMPVirtioDevice]
        public static let name = "x-query-virtio"
    }

    /// Reads one queue of a virtio device.
    public struct QueryVirtioQueue: QMPCommand {
        public typealias Reply = QMPVirtioQueue
        public static let name = "x-query-virtio-queue-status"
        var path: String
        var queue: Int
    }
}

extension QMPCommand where Self == QMPCommands.QueryVirtioDevices {
    /// Lists the virtio devices, in no defined order.
    public static var queryVirtioDevices: Self { Self() }
}

extension QMPCommand where Self == QMPCommands.QueryVirtioQueue {
    /// Reads a queue from QEMU, without waiting for the guest.
    public static func queryQueue(_ index: Int, of device: QMPVirtioDevice) -> Self { Self(path: device.path, queue: index) }
}
