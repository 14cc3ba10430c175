import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import VMDefinitions

extension MachineService {
    /// Creates VMs from a template, one after another. Each is an ordinary clone, so an interruption leaves only complete VMs.
    func deploy(_ request: DeployRequest, from name: VMName) async throws(APIError) -> [VMStatus] {
        let template = try await machine(name).machine.definition
        let existing = await machineStatuses()
        let definitions: [VMDefinition]
        do { definitions = try request.definitions(from: template, among: existing) } catch { throw self.error(.invalid, "\(error)") }
        var created: [VMStatus] = []
        var unstarted: [(name: String, cause: APIError)] = []
        let state = await registry.state
        for definition in definitions.map({ state?.definition($0, filteredLike: template) ?? $0 }) {
            Job.current?.update { $0.title = "Deploying VMs from \(name) (\(created.count + 1) of \(definitions.count))" }
            do { created.append(try await clone(template, as: definition, volume: request.volume)) } catch {
                guard !created.isEmpty else { throw error }
                if Job.current?.canceledBy != nil { Job.current?.markCanceled() }
                let names = definitions.map(\.name.rawValue)
                let done = abbreviatedList(Array(names.prefix(created.count)))
                let rest = abbreviatedList(Array(names.dropFirst(created.count)))
                throw self.error(.failed, "Created: \(done). Not created: \(rest). \(error.message)")
            }
            guard request.start == true else { continue }
            do { created[created.count - 1] = try await startMachine(definition.name) } catch {
                unstarted.append((definition.name.rawValue, error))
            }
        }
        guard let first = unstarted.first else { return created }
        throw error(.failed, "All VMs were created. Not started: \(abbreviatedList(unstarted.map(\.name))). \(first.cause.message)")
    }

    private func clone(_ template: VMDefinition, as definition: VMDefinition, volume: String?) async throws(APIError) -> VMStatus {
        let name = template.name
        guard !Task.isCancelled else { throw translate(CancellationError(), while: "Deploying VMs from \(name)") }
        // Other operations can take the template's lock between two copies.
        let current = try await machine(name).machine.definition
        guard current.id == template.id, current.isTemplate == true else { throw error(.refused, "\(name) is no longer a template.") }
        var request = CreateMachineRequest(definition: definition, volume: volume, copyOf: name, startsOnBestNode: true)
        request.requiresUniqueIPAddresses = true
        return try await createMachine(request)
    }
}
