public import Foundation

extension MachineFolder {
    private static let startTimeFile = "started"

    /// When the guest was started, possibly on another node; nil if no time was recorded. It outlives a restart of the service.
    public var startTime: Date? {
        Self.tail(of: file(Self.startTimeFile), byteCount: 16).flatMap { UInt32($0) }.map { Date(timeIntervalSince1970: Double($0)) }
    }

    /// Records ``startTime`` in whole seconds, or removes it.
    public func recordStartTime(_ time: Date?) throws {
        let path = file(Self.startTimeFile)
        try remove(path)
        guard let time else { return }
        let handle = FileHandle(fileDescriptor: try createForRoot(path), closeOnDealloc: true)
        try handle.write(contentsOf: Data("\(Int64(time.timeIntervalSince1970))".utf8))
    }
}
