import ClusterModel

/// Names in a sentence.
enum NodeList {
    /// `n1`, `n1 and n2`, `n1, n2 and n3`.
    static func text(_ names: [NodeName]) -> String { text(names.map(\.rawValue)) }
    static func text(_ names: [String]) -> String {
        guard let last = names.last else { return "no node" }
        return names.count == 1 ? last : "\(names.dropLast().joined(separator: ", ")) and \(last)"
    }
}

extension String {
    var capitalizedFirst: String { prefix(1).uppercased() + dropFirst() }
}
