/// An element of an XML document. Names are without prefixes: producers choose their own for the same thing.
struct MarkupElement {
    var name: String
    var attributes: [String: String] = [:]
    var children: [MarkupElement] = []
    /// What stands directly in it, without the space around it.
    var text = ""
}

/// Reads the XML that descriptions of machines are written in.
///
/// No document type, and so no entities but those of XML itself: nothing in a document can make it larger than it is, or open a file.
struct MarkupParser {
    private static let maximumDepth = 64
    private static let maximumElements = 100_000

    private let path: String
    private let bytes: [UInt8]
    private var place = 0
    /// The elements that are open, the outermost first.
    private var open: [(element: MarkupElement, tag: [UInt8])] = []
    private var elements = 0

    static func root(of text: String, path: String) throws(ImportProblem) -> MarkupElement {
        var parser = MarkupParser(path: path, bytes: Array(text.utf8))
        return try parser.root()
    }

    private init(path: String, bytes: [UInt8]) {
        self.path = path
        self.bytes = bytes
    }

    private mutating func root() throws(ImportProblem) -> MarkupElement {
        while place < bytes.count {
            let text = try characters(until: UInt8(ascii: "<"))
            if !open.isEmpty { open[open.count - 1].element.text += text }
            guard place < bytes.count else { break }
            if skip("<?") {
                try skip(past: "?>")
            } else if skip("<!--") {
                try skip(past: "-->")
            } else if skip("<![CDATA[") {
                let start = place
                try skip(past: "]]>")
                if !open.isEmpty { open[open.count - 1].element.text += String(decoding: bytes[start..<place - 3], as: UTF8.self) }
            } else if skip("<!") {
                throw problem("has a document type declaration (DOCTYPE), which is not supported. Export the VM again.")
            } else if skip("</") {
                if let root = try close() { return root }
            } else {
                place += 1
                if let root = try element() { return root }
            }
        }
        let missing = open.last.map { "the closing tag of <\($0.element.name)> is missing" } ?? "it contains no XML element"
        throw problem("is not complete: \(missing). Export or copy it again.")
    }

    /// - Returns: The document's element, once it is closed.
    private mutating func element() throws(ImportProblem) -> MarkupElement? {
        let tag = try name()
        elements += 1
        guard elements <= Self.maximumElements, open.count < Self.maximumDepth else {
            throw problem("is too large or too deeply nested for a VM configuration.")
        }
        var element = MarkupElement(name: Self.local(tag))
        while true {
            skipSpace()
            if skip("/>") {
                open.append((element, tag))
                return finish()
            }
            if skip(">") {
                open.append((element, tag))
                return nil
            }
            let attribute = try name()
            skipSpace()
            guard skip("="), let quote = afterSpace(), quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'") else { throw invalid }
            place += 1
            let value = try characters(until: quote)
            guard place < bytes.count else { throw problem("is not complete. Export or copy it again.") }
            place += 1
            if !attribute.starts(with: "xmlns".utf8), element.attributes[Self.local(attribute)] == nil {
                element.attributes[Self.local(attribute)] = value
            }
        }
    }

    private mutating func close() throws(ImportProblem) -> MarkupElement? {
        let tag = try name()
        skipSpace()
        guard let last = open.last, last.tag == tag, skip(">") else { throw invalid }
        return finish()
    }

    /// Hands the innermost element to the one around it.
    private mutating func finish() -> MarkupElement? {
        var element = open.removeLast().element
        element.text = String(element.text.trimmingPrefix(while: \.isWhitespace))
        while element.text.last?.isWhitespace == true { element.text.removeLast() }
        guard !open.isEmpty else { return element }
        open[open.count - 1].element.children.append(element)
        return nil
    }

    // MARK: Characters

    private mutating func characters(until end: UInt8) throws(ImportProblem) -> String {
        var found: [UInt8] = []
        while place < bytes.count, bytes[place] != end {
            if bytes[place] == UInt8(ascii: "&") {
                found += try reference()
            } else {
                found.append(bytes[place])
                place += 1
            }
        }
        return String(decoding: found, as: UTF8.self)
    }

    /// The five entities of XML 1.0 section 4.6, and characters by their number.
    private mutating func reference() throws(ImportProblem) -> [UInt8] {
        guard let end = bytes[place...].prefix(12).firstIndex(of: UInt8(ascii: ";")) else { throw invalid }
        let name = String(decoding: bytes[(place + 1)..<end], as: UTF8.self)
        place = end + 1
        let entities = ["lt": "<", "gt": ">", "amp": "&", "apos": "'", "quot": "\""]
        if let text = entities[name] { return Array(text.utf8) }
        let number = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : name.hasPrefix("#") ? UInt32(name.dropFirst()) : nil
        guard let number, number > 0, let scalar = Unicode.Scalar(number) else {
            throw problem("uses an unsupported XML entity, \"&\(name);\". Export the VM again.")
        }
        return Array(String(Character(scalar)).utf8)
    }

    private mutating func name() throws(ImportProblem) -> [UInt8] {
        let start = place
        let ends = Array(" \t\r\n/>=<\"'&".utf8)
        while place < bytes.count, !ends.contains(bytes[place]) { place += 1 }
        guard place < bytes.count else { throw problem("is not complete. Export or copy it again.") }
        guard place > start, place - start <= 200 else { throw invalid }
        return Array(bytes[start..<place])
    }

    private static func local(_ name: [UInt8]) -> String {
        String(decoding: name.split(separator: UInt8(ascii: ":")).last ?? [], as: UTF8.self)
    }

    private mutating func skip(_ text: StaticString) -> Bool {
        let wanted = UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        guard bytes[place...].starts(with: wanted) else { return false }
        place += wanted.count
        return true
    }

    private mutating func skip(past end: StaticString) throws(ImportProblem) {
        while place < bytes.count {
            if skip(end) { return }
            place += 1
        }
        throw problem("is not complete. Export or copy it again.")
    }

    private mutating func skipSpace() { while place < bytes.count, " \t\r\n".utf8.contains(bytes[place]) { place += 1 } }

    private mutating func afterSpace() -> UInt8? {
        skipSpace()
        return place < bytes.count ? bytes[place] : nil
    }

    private func problem(_ message: String) -> ImportProblem { ImportProblem(path, message) }

    private var invalid: ImportProblem {
        let line = 1 + bytes[..<min(place, bytes.count)].count { $0 == UInt8(ascii: "\n") }
        return problem("has invalid XML at line \(line). Export or copy it again.")
    }
}
