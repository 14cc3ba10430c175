import ClusterModel
import MigrationRules
import SeededRandom
import Testing

@Suite("Migration with a compressed stream")
struct CompressionTests {
    @Test("The last pass fits into the allowed downtime even if it does not compress", arguments: UInt64(0)..<50)
    func downtimeLimit(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var ladder = ConvergenceLadder(order: order(maxBlackout: 300))
        var (sample, stream) = (statistics(pass: 1, remaining: 400 << 20, transferred: 0), StreamBytes(uncompressed: 0, sent: 0))
        var applied = ladder.allowedBlackout
        let sentPerSample: UInt64 = 3_000_000
        for _ in 0..<100 {
            let uncompressed = UInt64(Double(sentPerSample) * .random(in: 1...10, using: &random))
            stream = StreamBytes(uncompressed: stream.uncompressed + uncompressed, sent: stream.sent + sentPerSample)
            (sample.stream, sample.transferredBytes) = (stream, stream.uncompressed)
            if Int.random(in: 0..<10, using: &random) == 0 { sample.pass = min(sample.pass + 1, 4) }
            switch ladder.step(sample, bytesPerSecond: uncompressed * 20) {
            case .allowBlackout, .updateDowntimeLimit: applied = ladder.qemuDowntimeLimit
            default: break
            }
            // QEMU takes whole milliseconds.
            let lastPass = (applied - .microseconds(500)) * Double(uncompressed) / Double(sentPerSample)
            #expect(lastPass <= ladder.allowedBlackout, "seed \(seed)")
        }
    }

    @Test("The limit returns to the allowed downtime when the compression ends")
    func recovery() {
        var ladder = ConvergenceLadder(order: order())
        var sample = statistics(pass: 1, remaining: 400 << 20, transferred: 0)
        let steps = (UInt64(0)..<6).map { index in
            sample.stream = StreamBytes(uncompressed: 3_000 + index * 1_000, sent: 1_000 + index * 1_000)
            return ladder.step(sample, bytesPerSecond: 20_000).map { _ in ladder.qemuDowntimeLimit }
        }
        #expect(steps == [.milliseconds(5), nil, nil, nil, .milliseconds(15), nil])
    }

    @Test(
        "The forecast is limited by the data, the idle CPUs and the receiver",
        arguments: [(0.4, 900e6, 60e6, 400), (0.4, 100e6, 60e6, 500), (0.4, 0, 60e6, nil), (1, 900e6, 60e6, nil), (0.4, 9e9, 1.2e9, nil)]
            as [(Double, Double, Double, UInt64?)])
    func forecast(share: Double, cpuRate: Double, link: Double, expected: UInt64?) {
        let forecast = CompressionForecast(share: share, compressionBytesPerSecond: cpuRate)
        #expect(forecast.compressedBytes(of: 1_001, linkBytesPerSecond: UInt64(link)) == expected)
    }

    @Test("A prediction compresses only the first pass")
    func prediction() {
        func predict(dirty: UInt64) -> MigrationPrediction {
            predictMigration(
                memoryBytes: 1_000 << 20, compressedBytes: 400 << 20, dirtyBytesPerSecond: dirty, linkBytesPerSecond: 100 << 20,
                order: order())
        }
        #expect(predict(dirty: 0).total == .seconds(4) + switchoverOverhead)
        #expect(!predict(dirty: 150 << 20).willConverge)
    }
}
