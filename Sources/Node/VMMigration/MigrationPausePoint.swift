import Executors
import Foundation

/// Stops a migration, save or revert at a phase while a file of that name exists, so that a fault can be tried out exactly there.
///
/// For drills and tests: `touch /run/apus/hold/pre-switchover` holds the next migration of this node in that phase until the file is
/// gone, at most ``limit``. Nothing is held unless an administrator makes the file.
package struct MigrationPausePoint: Sendable {
    package static let limit = Duration.seconds(60)
    package let folder: String

    package init(runtimeFolder: String) { folder = runtimeFolder + "/hold" }

    package func wait(at phase: String) async {
        let file = folder + "/" + phase
        guard access(file, F_OK) == 0 else { return }
        // Reports the arrival in the file, without creating one that was just removed.
        let descriptor = open(file, O_WRONLY | O_CLOEXEC)
        if descriptor >= 0 {
            _ = write(descriptor, "reached", 7)
            close(descriptor)
        }
        await poll(within: Self.limit, every: .milliseconds(10)) { access(file, F_OK) != 0 }
    }
}
