import Foundation

/// The output of a shell script on a source host. Each line is a record with a kind and fields in Base64.
struct ScriptOutput {
    /// One line. Missing or invalid fields are empty.
    struct Record {
        let kind: String
        let fields: [Data]

        func data(_ index: Int) -> Data { fields.indices.contains(index) ? fields[index] : Data() }
        func text(_ index: Int) -> String { String(decoding: data(index), as: UTF8.self) }
    }

    /// Defines the shell functions that print records.
    static let prelude = #"""
        export LC_ALL=C
        fields() { for text; do printf ' %s' "$(printf %s "$text" | base64 -w0)"; done; }
        record() { printf %s "$1"; shift; fields "$@"; echo; }
        """#

    let records: [Record]
    let errors: String

    init(_ output: String, errors: String = "") {
        self.errors = errors
        records = output.split(separator: "\n").map { line in
            let words: [String] = line.components(separatedBy: " ")
            return Record(kind: words[0], fields: words.dropFirst().map { Data(base64Encoded: $0) ?? Data() })
        }
    }
}
