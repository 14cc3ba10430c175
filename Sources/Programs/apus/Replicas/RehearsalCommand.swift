import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct RehearsalCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rehearsal", abstract: "Test the failover of replicas on a schedule.",
        discussion: """
            Run these commands at the site that stores the replicas. A rehearsal starts test copies in start order, waits for each guest \
            to respond, records the recovery time and removes the copies. A failed or overdue rehearsal raises a warning.

            EXAMPLES
              apus replica rehearsal add weekly
              apus replica rehearsal run weekly
            """,
        subcommands: [List.self, Show.self, Add.self, Remove.self, RunRehearsal.self])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the rehearsal schedules and their results.",
            discussion: """
                EXAMPLE
                  apus replica rehearsal list
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let statuses = try await client.call(Endpoints.rehearsals)
            try show(statuses) { RehearsalText.list(statuses) }
        }
    }

    struct Show: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the last result of a rehearsal for each VM.",
            discussion: """
                EXAMPLE
                  apus replica rehearsal show weekly
                """)
        @Argument(help: "The name of the rehearsal.", transform: RehearsalName.parse) var name: RehearsalName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            guard let status = try await client.call(Endpoints.rehearsals).first(where: { $0.schedule.name == name }) else {
                throw CommandFailure(message: "There is no rehearsal \(name). See: apus replica rehearsal list")
            }
            try show(status) { RehearsalText.details(status) }
        }
    }

    struct Add: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Schedule a rehearsal, or change its schedule.",
            discussion: """
                When you change a schedule, options that you omit keep their value. All copies of a rehearsal run on one node. If they do \
                not fit, add a rehearsal for each group of VMs.

                EXAMPLES
                  apus replica rehearsal add weekly
                  apus replica rehearsal add shop --tag shop --day saturday --at 22:00
                """)
        @Argument(help: "The name of the rehearsal.", transform: RehearsalName.parse) var name: RehearsalName
        @Argument(help: ArgumentHelp("The replicas to test.", valueName: "vm"), completion: Completions.machines, transform: VMName.parse)
        var vms: [VMName] = []
        @Option(name: .customLong("tag"), help: "Test the replicas with this tag.", transform: MachineTag.parse) var tags: [MachineTag] = []
        @Flag(help: "Test all replicas, including future ones. This is the default.") var all = false
        @Option(help: "The day of the week, or daily. (default: sunday)") var day: String?
        @Option(help: "The start time. (default: 04:00)", transform: AddPlan.minute) var at: Int?
        @Option(help: ArgumentHelp("The time zone of the schedule. (default: the node's)", valueName: "zone")) var timeZone: String?
        @OptionGroup var connection: ConnectionOptions

        func validate() throws { _ = try schedule(changing: nil) }

        func run(asking client: NodeClient) async throws {
            let current = try await client.call(Endpoints.rehearsals).first { $0.schedule.name == name }
            let status = try await client.expecting(current?.revision ?? .absent)
                .call(Endpoints.setRehearsal, body: schedule(changing: current?.schedule))
            try show(status) {
                "Rehearsal \(name) tests \(status.schedule.vms) \(RehearsalText.timing(status.schedule)) (\(status.schedule.timeZone)). "
                    + "To start it now, run: apus replica rehearsal run \(name)"
            }
        }

        private func schedule(changing current: RehearsalSchedule?) throws -> RehearsalSchedule {
            var schedule = current ?? RehearsalSchedule(name: name)
            if all || !vms.isEmpty || !tags.isEmpty { schedule.vms = VMSelection(names: vms, tag: tags.first, all: all) }
            guard schedule.vms.isValid, tags.count <= 1 else { throw ValidationError("Specify only one of: VM names, one --tag, --all.") }
            if let day = day?.lowercased() {
                schedule.weekday = Weekday.allCases.first { day.count >= 3 && $0.rawValue.hasPrefix(day) }
                guard schedule.weekday != nil || day == "daily" else {
                    throw ValidationError("Invalid day \"\(day)\". Use a day of the week, such as sunday, or daily.")
                }
            }
            (schedule.minute, schedule.timeZone) = (at ?? schedule.minute, timeZone ?? schedule.timeZone)
            return schedule
        }
    }

    struct Remove: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a rehearsal schedule with its result.",
            discussion: """
                If the rehearsal is in progress, the cluster cancels it and removes its copies.

                EXAMPLE
                  apus replica rehearsal remove weekly
                """)
        @Argument(help: "The name of the rehearsal.", transform: RehearsalName.parse) var name: RehearsalName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            try await client.call(Endpoints.removeRehearsal, name)
            try show(["removed": name]) { "Rehearsal \(name) was removed." }
        }
    }
}
