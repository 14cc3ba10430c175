import ClusterModel
import Foundation
import Testing
import VMDefinitions

extension VMDefinition {
    /// The definition after the arguments of `apus vm set`, which are separated by spaces.
    func setting(_ arguments: String) throws -> VMDefinition {
        try arguments.split(separator: " ").map { $0.components(separatedBy: "=") }.reduce(self) { definition, parts in
            try #require(try VMDefinitionFile.change(definition, parts[0], to: parts[1]))
        }
    }
}
