import Foundation
import Testing

@testable import NodeMonitoring
@testable import VMRuntime

@Suite("What the kernel counts")
struct KernelCounterTests {
    @Test("Waiting for a disk is idle, and time of guests is counted once") func processors() {
        let text = "cpu  100 20 30 4000 500 6 7 8 90 10\ncpu0 1 2 3 4 5 6 7 8 9 10\nintr 5\n"
        #expect(KernelCounters.processors(in: text) == .init(busy: 171, idle: 4_500))
        #expect(KernelCounters.processors(in: "intr 5\n") == nil)
    }

    @Test("A process may be called anything") func process() {
        let fields = "S 1 2 2 0 -1 4194560 9 0 0 0 1234 66 0 0 20 0 5 0 777 9000000 256 18446744073709551615 1 1"
        let page = UInt64(sysconf(Int32(_SC_PAGESIZE)))
        for name in ["qemu-system-x86", "a) S 1 2", "a b"] {
            #expect(KernelCounters.process(in: "4711 (\(name)) \(fields)\n") == .init(ticks: 1_300, residentBytes: 256 * page))
        }
        #expect(KernelCounters.process(in: "") == nil)
    }

    @Test("Interfaces with what they received and sent") func interfaces() {
        let text = """
            Inter-|   Receive                                                |  Transmit
             face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
                lo:     100       1    0    0    0     0          0         0      100       1    0    0    0     0       0          0
            ap0123456789-0: 5000 50    0    0    0     0          0         0     7000      70    0    0    0     0       0          0

            """
        let found = KernelCounters.interfaces(in: text)
        #expect(found.keys.sorted() == ["ap0123456789-0", "lo"])
        #expect(found["ap0123456789-0"]?.received == 5_000 && found["ap0123456789-0"]?.sent == 7_000)
    }

    @Test("This host and this process can be read") func real() throws {
        let sample = try LoadSample.take([MeasuredMachine(definition: Measured.definition("web"), processID: getpid())], nil)
        #expect(sample.memoryAvailableBytes > 0 && sample.memoryAvailableBytes < sample.memoryBytes && sample.processors.idle > 0)
        let machine = try #require(sample.machines.first)
        #expect(machine.residentBytes > 1 << 20)
        #expect(machine.counts.keys.map(\.figure) == [.processorTicks])
        // One that has ended is left out.
        #expect(try LoadSample.take([MeasuredMachine(definition: Measured.definition("web"), processID: .max)], nil).machines.isEmpty)
    }
}
