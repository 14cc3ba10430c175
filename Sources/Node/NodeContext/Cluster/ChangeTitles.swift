import Foundation

/// Task titles for cluster operations that their kind does not describe. Older clients could not decode a new kind.
package actor ChangeTitles {
    /// The titles by operation ID.
    package private(set) var byID: [UUID: String] = [:]

    /// Stores a title, and removes the titles of operations that are not in `known`.
    func set(_ title: String, for id: UUID, known: [UUID]) {
        byID = byID.filter { known.contains($0.key) }
        byID[id] = title
    }
}
