import SeededRandom
import Testing

@testable import LDAP

@Suite("LDAP filters")
struct LDAPFilterTests {
    @Test("The special characters of RFC 4515 are escaped")
    func specialCharacters() {
        #expect(LDAPFilter.equals("uid", "a*)(b\\\0ü").text == #"(uid=a\2a\29\28b\5c\00\c3\bc)"#)
        #expect(LDAPFilter.all([.equals("a", "1"), .any([.equals("b", "2"), .everything])]).text == "(&(a=1)(|(b=2)(objectClass=*)))")
    }

    @Test("Any bytes remain one value, and decode to the same bytes", arguments: UInt64(0)..<20)
    func roundTrip(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<20 {
            let bytes = (0..<random.below(40)).map { _ in UInt8(random.below(256)) }
            let text = LDAPFilter.equals("uid", bytes: bytes).text
            try #require(text.hasPrefix("(uid=") && text.hasSuffix(")"))
            var rest = text.utf8.dropFirst("(uid=".count).dropLast()
            #expect(!rest.contains { "()*\0".utf8.contains($0) })
            var decoded: [UInt8] = []
            while let byte = rest.popFirst() {
                let isEscape = byte == UInt8(ascii: "\\")
                decoded.append(isEscape ? try #require(UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)) : byte)
                if isEscape { rest = rest.dropFirst(2) }
            }
            #expect(decoded == bytes)
        }
    }
}
