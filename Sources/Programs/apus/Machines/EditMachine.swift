import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import Processes
import VMDefinitions

struct EditMachine: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit", abstract: "Edit the definition of a VM in a text editor.",
        discussion: """
            Opens $VISUAL or $EDITOR. Changes that cannot be applied to a running VM take effect at its next start. If you remove a disk \
            from the definition, the disk is detached and its data is kept. To attach it again, add it under the same name. \
            To delete it, use `apus vm delete-disk`.

            EXAMPLES
              apus vm edit web
              EDITOR=nano apus vm edit web
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let before = try await client.machine(name)
        let basis = before.planned ?? before.machine.definition
        let file = FileManager.default.temporaryDirectory.appending(path: "apus-\(name)-\(UUID().uuidString.prefix(8)).yaml")
        let text = VMDefinitionFile.yaml(of: basis)
        guard FileManager.default.createFile(atPath: file.path, contents: Data(text.utf8), attributes: [.posixPermissions: 0o600]) else {
            throw CommandFailure(message: "\(file.path) cannot be written.")
        }
        let definition: VMDefinition
        do {
            guard let edited = try await edit(file, from: text) else {
                try FileManager.default.removeItem(at: file)
                return try show(before) { "\(name) was not changed." }
            }
            definition = edited
        } catch { throw CommandFailure(message: "\(error)\nNothing was changed. Your edits are saved in \(file.path).") }
        await client.warn(aboutChanging: basis, to: definition)
        do {
            let after = try await client.changeMachine(name, ChangeMachineRequest(definition: definition, basis: basis))
            try FileManager.default.removeItem(at: file)
            try show(after) { ChangeText.text(before: before, after: after) }
        } catch let error as APIError { throw CommandFailure(message: "\(error)\nYour edits are saved in \(file.path).") }
    }

    /// - Returns: nil when nothing was changed.
    private func edit(_ file: URL, from text: String) async throws -> VMDefinition? {
        while true {
            try await Self.open(file)
            let edited = try Data(contentsOf: file)
            guard edited != Data(text.utf8) else { return nil }
            do { return try VMDefinitionFile.parse(edited, fileName: file.path) } catch {
                guard isatty(STDIN_FILENO) == 1 else { throw error }
                Console.progress("\(error)\n")
                try Question(text: "Edit it again?", refusal: "The definition contains errors.", option: nil).confirm()
            }
        }
    }

    /// Runs the editor on this terminal until it ends.
    private static func open(_ file: URL) async throws {
        let environment = ProcessInfo.processInfo.environment
        let chosen = [environment["VISUAL"], environment["EDITOR"]].compactMap { $0 }.first { !$0.isEmpty }
        // Debian's link to whatever is installed; vi is everywhere else.
        let editor = chosen ?? (FileManager.default.isExecutableFile(atPath: "/usr/bin/editor") ? "/usr/bin/editor" : "vi")
        // A shell, because people give their editor options.
        let result = try await ChildProcess("sh", ["-c", "\(editor) \"$1\"", "sh", file.path])
            .run(input: .shared(STDIN_FILENO), output: .shared(STDOUT_FILENO), errors: .shared(STDERR_FILENO))
        guard result.isSuccess else { throw CommandFailure(message: "The editor \(editor) failed.") }
    }
}

struct RenameMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "rename", abstract: "Rename a stopped VM.",
        discussion: """
            A change of only the spelling, such as the letter case, also works while the VM runs.

            EXAMPLES
              apus vm rename web web-old
              apus vm rename win11-pc01 WIN11-PC01
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: "The new name.", transform: SpelledName<VMName>.parse) var new: SpelledName<VMName>
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let before = try await client.machine(name)
        var definition = before.planned ?? before.machine.definition
        let basis = definition
        definition.spelledName = new
        let after = try await client.changeMachine(name, ChangeMachineRequest(definition: definition, basis: basis))
        try show(after) { "\(name) was renamed to \(new)." }
    }
}
