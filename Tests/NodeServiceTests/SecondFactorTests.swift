import ClusterModel
import Foundation
import NodeIdentity
import TestSupport
import Testing

@testable import NodeUsers

@Suite("Codes besides passwords")
struct SecondFactorTests {
    private static let key = Array("12345678901234567890".utf8)
    private static let text = Secret("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ")

    @Test(
        "They are those of RFC 6238, appendix B",
        arguments: [
            (59, 94_287_082), (1_111_111_109, 7_081_804), (1_111_111_111, 14_050_471), (1_234_567_890, 89_005_924),
            (2_000_000_000, 69_279_037), (20_000_000_000, 65_353_130),
        ] as [(Double, UInt32)])
    func vectors(time: Double, code: UInt32) {
        #expect(Base32.bytes(of: Self.text.exposed.lowercased()) == Self.key)
        let date = Date(timeIntervalSince1970: time)
        #expect(OneTimeCode.number(Self.key, step: OneTimeCode.step(at: date)) % 100_000_000 == code)
        let typed = String(format: "%03d %03d", code / 1_000 % 1_000, code % 1_000)
        #expect(OneTimeCode.step(of: typed, Self.key, at: date + 30) == OneTimeCode.step(at: date))
        #expect(OneTimeCode.step(of: typed, Self.key, at: date + 90) == nil)
    }

    @Test(
        "Others compute the same", .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/oathtool"), "apt install oathtool"))
    func oathtool() async throws {
        for _ in 0..<5 {
            let key = [UInt8](JoinSecret.random(byteCount: 20))
            let code = try await checkProgram(["oathtool", "--totp", "--base32", Base32.text(of: key).uppercased()])
            #expect(OneTimeCode.step(of: code, key, at: Date()) != nil)
        }
    }

    @Test("A code and a recovery word are good once, and a key that the app does not have is refused")
    func once() throws {
        let now = Date(timeIntervalSince1970: 59)
        #expect(SecondFactor.make(key: Self.text, code: "123456", at: now) == nil)
        #expect(SecondFactor.make(key: Secret("GEZDGNBV"), code: "287082", at: now) == nil)
        let made = try #require(SecondFactor.make(key: Self.text, code: "287082", at: now))
        var factor = made.factor
        // The code that set it up signs nobody in.
        #expect(factor.proof(in: "287082", at: now).map { factor.take($0) } == false)
        let later = Date(timeIntervalSince1970: 1_111_111_109)
        let proof = try #require(factor.proof(in: "081804", at: later))
        #expect(factor.take(proof) && !factor.take(proof))
        #expect(Set(made.words).count == 8)
        let word = try #require(factor.proof(in: " " + made.words[3].uppercased().replacing("-", with: " "), at: later))
        #expect(factor.take(word) && !factor.take(word) && factor.words.count == 7)
        #expect(factor.proof(in: made.words[3], at: later) == nil && factor.proof(in: "", at: later) == nil)
    }
}
