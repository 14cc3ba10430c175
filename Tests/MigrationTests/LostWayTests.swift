import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

extension MigrationTests {
    /// Goal: a machine leaves a node that alone has lost its way to a volume, with its memory and with all that its guest was told is written.
    ///
    /// Method: each write of the guest goes to a new part of a thin disk, so that QEMU always has a map that it has not written. The guest counts the
    /// writes that were acknowledged, and reads them all when it has moved.
    @Suite(.serialized)
    struct LostWay {
        private static let write =
            "i=0; while [ $i -lt 1500 ]; do i=$((i+1)); "
            + "printf %0512d $i | dd of=/dev/vdb bs=512 seek=$((i*128)) oflag=direct conv=notrunc 2>/dev/null; echo $i >/n; usleep 30000; done &"
        private static let check =
            "until n=$(cat /n); [ 0$n -gt 20 ]; do sleep 1; done; kill %1; w=0; i=0; while [ $i -lt $n ]; do i=$((i+1)); "
            + "[ \"$(dd if=/dev/vdb bs=512 skip=$((i*128)) count=1 iflag=direct 2>/dev/null)\" = \"$(printf %0512d $i)\" ] || w=$((w+1)); done; "
            + "echo LOST\" $w OF $n\""

        @Test("A thin disk is written by way of the new node, and nothing of it is missing there", .timeLimit(.minutes(4)))
        func thinDisk() async throws {
            let stage = try Stage.get()
            var machine = MovingMachine(stage, number: 21, guest: .linux)
            machine.change = { $0.disks.append(VMDisk(name: "data", byteCount: 1 << 30, isThin: true)) }
            let node = try stage.node(Stage.n1)
            try await machine.whileThere { _ in
                try #require(try await machine.settle(within: 20).node == Stage.n1)
                try await machine.type(Self.write, on: Stage.n1)
                try await Task.sleep(for: .seconds(3))
                try await node.cut(.storage)
                let hasMoved = try await eventually(within: 90, every: 200) {
                    try !machine.processes(on: Stage.n2).isEmpty && machine.processes(on: Stage.n1).isEmpty
                }
                let story = await machine.story()
                try await node.restore(.storage)
                try #require(hasMoved, "\(story)")
                #expect(try await machine.settle(within: 60).node == Stage.n2)
                #expect(try machine.console(on: Stage.n2).text.contains("BOOTED") == false, "its guest was booted anew")
                try await machine.type(Self.check, on: Stage.n2)
                let answer = try await waitForValue(within: 60, every: 500) {
                    try machine.console(on: Stage.n2).text.split(whereSeparator: \.isNewline).map(String.init).last {
                        $0.hasPrefix("LOST ")
                    }
                }
                let words = try #require(answer, "The guest does not answer.").split(separator: " ")
                #expect(words[1] == "0" && (Int(words[3]) ?? 0) > 20, "\(words)")
                let journal = try await machine.journal()
                #expect(journal.good && journal.boots == 1, "\(journal)")
            }
            try await stage.machine.quiet()
        }
    }
}
