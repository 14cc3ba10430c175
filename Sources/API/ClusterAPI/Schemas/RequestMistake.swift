import Foundation

extension Schema {
    /// What is wrong in a request that Swift's decoder would pass over, or refuse in words of its own: a member, a word or a UUID that is
    /// none. Without it a misspelt `force` is simply not there. Missing members and wrong types are the decoder's to refuse.
    ///
    /// - Parameter request: As `JSONSerialization` reads it: that takes the same time for every text of a length, ``JSONValue`` does not.
    /// - Returns: For instance `receiver.urgency is unknown; there is channel, leastSeverity, name`; nil when nothing is wrong.
    public func mistake(in request: Any) -> String? { mistake(in: request, at: "") }

    private func mistake(in value: Any, at place: String) -> String? {
        switch (self, value) {
        case (.reference(let type), _): type.schema.mistake(in: value, at: place)
        case (.list(let element), let values as [Any]):
            Self.first(values.enumerated()) { element.mistake(in: $0.element, at: "\(place)[\($0.offset)]") }
        case (.map(let element), let members as [String: Any]):
            Self.first(members.sorted { $0.key < $1.key }) { element.mistake(in: $0.value, at: Self.place($0.key, in: place)) }
        case (.object, let members as [String: Any]), (.oneOf, let members as [String: Any]):
            Self.first(members.sorted { $0.key < $1.key }) { mistake(inMember: $0.key, $0.value, at: place) }
        case (.choice(let words), let word as String) where !words.contains(word):
            "\(place): \"\(word)\" is unknown (valid values: \(words.joined(separator: ", ")))"
        case (.text("uuid"?, _), let text as String) where UUID(uuidString: text) == nil: "\(place): \"\(text)\" is not a valid UUID"
        default: nil
        }
    }

    private func mistake(inMember name: String, _ value: Any, at place: String) -> String? {
        let here = Self.place(name, in: place)
        guard let property = properties.first(where: { $0.name == name }) else {
            let known = Set(properties.map(\.name)).sorted()
            return "\(here) is unknown (valid fields: \(known.isEmpty ? "none" : known.joined(separator: ", ")))"
        }
        return property.schema.mistake(in: value, at: here)
    }

    /// What an object may have, by any of its alternatives.
    private var properties: [Property] {
        switch self {
        case .object(let properties): properties
        case .oneOf(let choices): choices.flatMap(\.properties)
        case .reference(let type): type.schema.properties
        default: []
        }
    }

    private static func place(_ name: String, in place: String) -> String { place.isEmpty ? name : "\(place).\(name)" }

    private static func first<Element>(_ elements: some Sequence<Element>, _ mistake: (Element) -> String?) -> String? {
        for element in elements { if let found = mistake(element) { return found } }
        return nil
    }
}
