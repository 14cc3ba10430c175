import ClusterModel

/// A child of an object in QEMU's tree, as `qom-list` shows it.
public struct QMPObjectChild: Hashable, Sendable, Decodable {
    public var name: String
    /// `child<virtio-blk-pci>` for an object.
    public var type: String
}

extension QMPCommands {
    public struct QOMList: QMPCommand {
        public typealias Reply = [QMPObjectChild]
        public static let name = "qom-list"
        public var path: String
    }
    public struct QOMGetText: QMPCommand {
        public typealias Reply = String
        public static let name = "qom-get"
        public var path: String
        public var property: String
    }
    public struct QOMSet: QMPCommand {
        public static let name = "qom-set"
        public var path: String
        public var property: String
        public var value: JSONValue
    }
    public struct DeviceAdd: QMPCommand {
        public static let name = "device_add"
        public var options: [String: JSONValue]
        public func encode(to encoder: any Encoder) throws { try options.encode(to: encoder) }
    }
    public struct DeviceDel: QMPCommand {
        public static let name = "device_del"
        public var id: String
    }
    public struct NetdevAdd: QMPCommand {
        public static let name = "netdev_add"
        public var options: [String: JSONValue]
        public func encode(to encoder: any Encoder) throws { try options.encode(to: encoder) }
    }
    public struct NetdevDel: QMPCommand {
        public static let name = "netdev_del"
        public var id: String
    }
    public struct BlockdevReopen: QMPCommand {
        public static let name = "blockdev-reopen"
        public var options: [[String: JSONValue]]
    }
    public struct OpenTray: QMPCommand {
        public static let name = "blockdev-open-tray"
        public var id: String
        public var force: Bool
    }
    public struct CloseTray: QMPCommand {
        public static let name = "blockdev-close-tray"
        public var id: String
    }
    public struct RemoveMedium: QMPCommand {
        public static let name = "blockdev-remove-medium"
        public var id: String
    }
    public struct InsertMedium: QMPCommand {
        public static let name = "blockdev-insert-medium"
        public var id: String
        public var nodeName: String
        enum CodingKeys: String, CodingKey {
            case id
            case nodeName = "node-name"
        }
    }
}

extension QMPCommand where Self == QMPCommands.QOMList {
    /// What an object in QEMU's tree has; devices with an id are in `/machine/peripheral`.
    public static func qomList(_ path: String) -> Self { Self(path: path) }
}
extension QMPCommand where Self == QMPCommands.QOMGetText {
    /// The node of the block layer that a disk reads from and writes to.
    public static func drive(ofDevice path: String) -> Self { Self(path: path, property: "drive") }
}
extension QMPCommand where Self == QMPCommands.QOMSet {
    /// Has a disk read from and write to another node of the block layer, also while the guest uses it.
    ///
    /// - Warning: It must be another one. QEMU 7.2 ends at once, and the guest with it, when it is told to use the one that it uses already
    ///   (block.c, `bdrv_replace_child_noperm`).
    public static func setDrive(ofDevice path: String, to nodeName: String) -> Self {
        Self(path: path, property: "drive", value: .text(nodeName))
    }
}
extension QMPCommand where Self == QMPCommands.DeviceAdd {
    /// Plugs a device in. `options` are as of `-device`.
    public static func deviceAdd(_ options: [String: JSONValue]) -> Self { Self(options: options) }
}
extension QMPCommand where Self == QMPCommands.DeviceDel {
    /// Asks the guest to let go of a device, which is gone some time later, if at all.
    public static func deviceDel(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.NetdevAdd {
    public static func netdevAdd(_ options: [String: JSONValue]) -> Self { Self(options: options) }
}
extension QMPCommand where Self == QMPCommands.NetdevDel {
    public static func netdevDel(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.BlockdevReopen {
    /// Changes what a node stands on while it is used. All its options must be given; what is left out is as by default.
    public static func blockdevReopen(_ options: [String: JSONValue]) -> Self { Self(options: [options]) }
    /// The same for several nodes at one moment.
    public static func blockdevReopen(all options: [[String: JSONValue]]) -> Self { Self(options: options) }
}
extension QMPCommand where Self == QMPCommands.OpenTray {
    /// Opens a drive, also one that the guest has locked.
    public static func openTray(id: String) -> Self { Self(id: id, force: true) }
}
extension QMPCommand where Self == QMPCommands.CloseTray {
    public static func closeTray(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.RemoveMedium {
    /// Takes out what is in an open drive; nothing happens when it is empty.
    public static func removeMedium(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.InsertMedium {
    public static func insertMedium(id: String, nodeName: String) -> Self { Self(id: id, nodeName: nodeName) }
}
