public import ClusterModel

extension Endpoints {
    /// `apus vm replace-qemu`.
    public static let replaceQEMU = Endpoint<NoContent, QEMUReplacement>(
        .post, "/v1/machines/{name}/replace-qemu", "Move a running VM to a new process of the installed QEMU", for: .operators,
        deadline: .seconds(36_000), isCancelable: true, task: { _, name in "Replacing QEMU of \(name)" })
}

/// The result of ``Endpoints/replaceQEMU``.
public struct QEMUReplacement: Hashable, Sendable, Codable, Described {
    /// Name of the VM.
    public var vm: VMName
    /// Version of the previous QEMU process.
    public var previousVersion: String
    /// Version of the new QEMU process.
    public var version: String
    /// True if the guest's memory was handed over, and false if it was copied.
    public var isMemoryHandedOver: Bool
    /// How long the guest was paused. Absent if it was paused before.
    public var pauseMilliseconds: Double?
    /// Duration of the whole replacement.
    public var totalMilliseconds: Double

    /// Creates the result.
    public init(
        vm: VMName, previousVersion: String, version: String, isMemoryHandedOver: Bool, pauseMilliseconds: Double?,
        totalMilliseconds: Double
    ) {
        (self.vm, self.previousVersion, self.version) = (vm, previousVersion, version)
        (self.isMemoryHandedOver, self.pauseMilliseconds, self.totalMilliseconds) = (
            isMemoryHandedOver, pauseMilliseconds, totalMilliseconds
        )
    }
}
