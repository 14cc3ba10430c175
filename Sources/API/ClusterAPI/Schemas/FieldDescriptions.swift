import Foundation

/// The descriptions of the API fields. `make docs` extracts them from the first paragraph of each property's doc comment.
enum FieldDescriptions {
    private static let byType: [String: [String: String]] = {
        do {
            return try JSONDecoder().decode([String: [String: String]].self, from: Data(json.utf8))
        } catch {
            fatalError("The generated field descriptions are invalid: \(error)")
        }
    }()

    /// Returns the descriptions of a type's fields, by field name.
    static func of(_ type: any Described.Type) -> [String: String] { byType[type.qualifiedName.joined(separator: ".")] ?? [:] }
}
