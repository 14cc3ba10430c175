import ClusterModel
import Foundation
import Testing

@Suite struct JSONValueTests {
    private static func nested(_ depth: Int) -> Data {
        Data((String(repeating: #"[{"a":"#, count: depth / 2) + "1" + String(repeating: "}]", count: depth / 2)).utf8)
    }

    @Test("Whole numbers keep all 64 bits")
    func numbers() throws {
        let value = try JSONDecoder().decode(JSONValue.self, from: Data("[-1, 18446744073709551615, 0.5, true, null]".utf8))
        #expect(value == [-1, .unsigned(.max), .number(0.5), true, .null])
        #expect(try JSONDecoder().decode(JSONValue.self, from: JSONEncoder().encode(value)) == value)
    }

    @Test func depth() throws {
        let value = try JSONDecoder().decode(JSONValue.self, from: Self.nested(JSONValue.maximumDepth))
        #expect(try JSONDecoder().decode(JSONValue.self, from: JSONEncoder().encode(value)) == value)
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode(JSONValue.self, from: Self.nested(JSONValue.maximumDepth + 2))
        }
    }
}
