import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct MachineConsole: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Connect this terminal to the serial console of a VM.",
        discussion: """
            The console first shows the guest's most recent output. If nothing appears, press Enter. Press Ctrl-] to disconnect. All \
            other keys, including Ctrl-C, go to the guest. The console stays connected when the VM migrates or reboots, and disconnects \
            when the VM stops. Several users can connect at the same time.

            In a script, standard input goes to the guest, and the guest's output goes to standard output. After the input ends, the \
            command exits when the guest has printed nothing for --timeout, or at the latest after ten times that timeout.

            EXAMPLES
              apus vm console web
              apus vm console web --escape ^a      if Ctrl-] is hard to type
              apus vm console web --wait           wait for the VM to start
              apus vm console web --read-only | tee web.log
              echo reboot | apus vm console web
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Option(
        name: .shortAndLong, help: ArgumentHelp("The key that disconnects. (default: ^])", valueName: "key"),
        transform: { try EscapeKey($0) })
    var escape: EscapeKey?
    @Flag(help: "Send nothing to the guest. Ctrl-C also disconnects.") var readOnly = false
    @Flag(help: "Wait for a stopped VM to start, and keep waiting if it stops again.") var wait = false
    @Option(
        help: ArgumentHelp("In a script, how long to wait for more output after the input ends. (default: 2s)", valueName: "time"),
        transform: Units.parseMilliseconds)
    var timeout: Int?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if connection.json { throw ValidationError("--json cannot be used, because the console prints the guest's raw output.") }
        if readOnly, timeout != nil { throw ValidationError("--timeout cannot be combined with --read-only, which reads no input.") }
    }

    func run(asking client: NodeClient) async throws {
        let isTerminal = isatty(STDIN_FILENO) == 1
        let key = escape ?? .usual
        let output = GuestOutput()
        let opener = ChannelOpener(
            client: client, kind: .serial, name: name, waitsForStart: wait, wayOut: isTerminal ? "\(key)" : "Ctrl-C",
            say: { output.say($0) })
        let sitting = ConsoleSitting(opener, typing(isTerminal: isTerminal), output)
        let opened = { @Sendable [name] (isAgain: Bool) async in
            // A script knows where it is, and is told only of what changes.
            guard isAgain || isTerminal else { return }
            let node = try? await client.waiting(.seconds(3)).machine(name).owner
            let place = node.map { " on \($0)" } ?? ""
            guard isAgain else { return output.say("Connected to \(name)\(place). Press \(key) to disconnect.") }
            output.say(place.isEmpty ? "Reconnected." : "Reconnected to \(name)\(place).")
        }
        let end: ConsoleSitting.End
        do {
            if isTerminal {
                end = try await RawTerminal.during { try await sitting.run(opened: opened) }
            } else {
                end = try await sitting.run(opened: opened)
            }
        } catch {
            output.endLine()
            throw error
        }
        switch end {
        case .left: output.endLine()
        case .stopped: output.say("\(name) was stopped.")
        case .readerGone: Reader.leave()
        }
    }

    private func typing(isTerminal: Bool) -> ConsoleSitting.Typing {
        if isTerminal { return .keys(leaving: [escape ?? .usual] + (readOnly ? [.interrupt] : []), isSent: !readOnly) }
        return readOnly ? .nothing : .script(silence: .milliseconds(timeout ?? 2_000))
    }
}
