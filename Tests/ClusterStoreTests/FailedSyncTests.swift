import Foundation
import Testing

/// Goal: a sync that failed costs nothing that was acknowledged before or after it.
///
/// Method: a real file system on a loop device whose backing memory is full for a while, so that blocks which are new to it cannot be written.
/// Linux then takes the pages for written, and the next sync succeeds. What the disk really has shows once the file system was mounted anew.
@Suite(
    "A sync that failed",
    .enabled(if: getuid() == 0 && FileManager.default.fileExists(atPath: "/dev/loop-control"), "It takes root and loop devices."))
struct FailedSyncTests {
    @Test(
        "What was acknowledged after it survives a power cut, in the same process and in the next one", .timeLimit(.minutes(1)),
        arguments: [true, false], [1, 2] as [UInt64])
    func survives(sameProcess: Bool, seed: UInt64) async throws {
        try await withFolder { scratch in
            let script = """
                set -e
                disk="$1/disk" state="$1/state" writer="$2" seed="$3" steps="$4"
                mkdir "$disk" "$state"
                mount -t tmpfs -o size=40m tmpfs "$disk"
                truncate -s 64M "$disk/image"
                mkfs.ext4 -q -b 4096 -O ^has_journal "$disk/image"
                mount -o loop "$disk/image" "$state"
                # Blocks that can be written must not hide those beside them that cannot.
                loop=$(losetup -n -O NAME -j "$disk/image")
                echo 4 >"/sys/block/${loop#/dev/}/queue/max_sectors_kb"
                break="sync -f '$state' && fallocate -d '$disk/image' && ! dd if=/dev/zero of='$disk/filler' bs=4k 2>/dev/null"
                "$writer" "$state" "$seed" fail "$steps" "$break" "rm '$disk/filler'"
                if [ "$steps" = 0 ]; then "$writer" "$state" "$seed" resume 20; fi
                umount "$state"
                mount -o loop "$disk/image" "$state"
                echo again
                "$writer" "$state" "$seed" resume 0
                """
            let outcome = try await Writer.run(
                [
                    "unshare", "-m", "--propagation", "private", "sh", "-c", script, "sh", scratch, Writer.program, "\(seed)",
                    sameProcess ? "20" : "0",
                ], scratch: scratch)
            try #require(outcome.status == 0, "\(outcome)")
            let said = outcome.lines.split(separator: "again").map { $0.compactMap { Int($0) }.last }
            let (acknowledged, left) = (try #require(said.first ?? nil), try #require(said.last ?? nil))
            #expect(said.count == 2 && acknowledged >= 40 && left >= acknowledged, "\(outcome)")
        }
    }
}
