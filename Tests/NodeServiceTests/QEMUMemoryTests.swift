import Glibc
import NodeHost
import Testing

@Suite("The memory of a QEMU process")
struct QEMUMemoryTests {
    @Test("The measurement covers all mappings of a process")
    func allMappings() throws {
        let memory = [UInt8](repeating: 1, count: 256 << 20)
        #expect(try HostFacts.qemuMemoryMiB(of: getpid()) >= 256)
        #expect(memory.last == 1)
    }

    @Test("QEMU's own memory includes its swap, but neither guest memory nor files")
    func ownMemory() {
        let mappings = """
            55d0c8a00000-55d0cb200000 rw-p 00000000 00:00 0                          [heap]
            Rss:               30720 kB
            Anonymous:         30720 kB
            Swap:              10240 kB
            SwapPss:           10240 kB
            VmFlags: rd wr mr mw me ac\u{20}
            7f1c3fe00000-7f1c7fe00000 rw-p 00000000 00:00 0
            Rss:              512000 kB
            Anonymous:        512000 kB
            Swap:               2048 kB
            VmFlags: rd wr mr mw me dc ac hg mg\u{20}
            7f1c90000000-7f1c90400000 rw-p 00000000 fe:01 4711                       /usr/lib/libdc.so
            Rss:                4096 kB
            Anonymous:          1024 kB
            Swap:                  0 kB
            VmFlags: rd wr mr mw me ac\u{20}
            """
        #expect(HostFacts.qemuMemoryMiB(inMappings: mappings) == 41)
    }
}
