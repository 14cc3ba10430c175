import CProcess
import Foundation

extension MachineFolder {
    /// The directory of the second QEMU process during a replacement (decision 0123). The guest never runs in that process.
    ///
    /// VM names cannot contain the suffix.
    public var spare: MachineFolder { MachineFolder(path: path + "+") }

    /// Whether the directory exists.
    public var exists: Bool { access(path, F_OK) == 0 }

    /// Swaps the directory with ``spare`` in one step, which decides the process that a restarted node service adopts.
    public func exchangeWithSpare() throws(MachineProcessError) {
        guard cprocess_exchange(path, spare.path) == 0 else {
            throw .file(path: path, operation: "exchanging it with \(spare.path)", errno: errno)
        }
    }
}
