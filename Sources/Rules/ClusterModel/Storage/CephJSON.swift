public import Foundation

/// The output of a Ceph command lacks a required value.
public struct CephOutputError: Error, CustomStringConvertible {
    public let description: String
    public init(description: String) { self.description = description }
}

/// Repairs and decodes the JSON output of Ceph commands.
public enum CephJSON {
    private static let nonFiniteNumbers = ["inf", "-inf", "nan", "-nan"].map { Array($0.utf8) }

    /// Decodes the output of a command. Keys are converted from snake case.
    public static func decode<Value: Decodable>(_ output: Data, of command: String) throws(CephOutputError) -> Value {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        do { return try decoder.decode(Value.self, from: repaired(output)) } catch {
            throw CephOutputError(description: "Cannot parse the output of `ceph \(command)`: \(error). Use a supported Ceph version.")
        }
    }

    /// Replaces the bare words `inf` and `nan` with `null`. Ceph 18 before 18.2.5 prints them in the scores of the read balancer.
    public static func repaired(_ output: Data) -> Data {
        let bytes = [UInt8](output)
        var result: [UInt8] = []
        var (index, isInString) = (0, false)
        while index < bytes.count {
            let byte = bytes[index]
            if !isInString, let word = nonFiniteNumbers.first(where: { $0[0] == byte && bytes[index...].starts(with: $0) }) {
                result += "null".utf8
                index += word.count
                continue
            }
            if byte == UInt8(ascii: "\"") { isInString.toggle() }
            let end = min(index + (isInString && byte == UInt8(ascii: "\\") ? 2 : 1), bytes.count)
            result += bytes[index..<end]
            index = end
        }
        return Data(result)
    }
}
