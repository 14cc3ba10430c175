import ArgumentParser
import ClusterModel
import Lab

/// `apus lab link ...`: faults on the link between the two sites of a lab.
struct LabLinkCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link", abstract: "Cut, limit or delay the link between the two sites of a lab.",
        discussion: """
            The link carries the traffic between the clusters, and the VM network. Create the lab with `apus lab up --sites 2`.

            EXAMPLES
              apus lab link limit 100Mbit
              apus lab link cut
            """,
        subcommands: [Status.self, Cut.self, Restore.self, Limit.self, Delay.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status", abstract: "Show the state of the site link.", discussion: "Example: apus lab link status")

        @OptionGroup var lab: LabOptions
        @Flag(help: "Print JSON.") var json = false

        func run() async throws {
            let state = try await TwoSiteLab.open(prefix: lab.prefix).link.state()
            if json { try Console.print(json: state) } else { print("Site link: \(state)") }
        }
    }

    struct Cut: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cut", abstract: "Drop all traffic between the sites.", discussion: "Example: apus lab link cut")

        @OptionGroup var lab: LabOptions

        func run() async throws { try await change(lab) { try await $0.cut() } }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore", abstract: "Reconnect the sites after a cut. The limit and the delay remain.",
            discussion: "Example: apus lab link restore")

        @OptionGroup var lab: LabOptions

        func run() async throws { try await change(lab) { try await $0.restore() } }
    }

    struct Limit: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "limit", abstract: "Limit the bandwidth of the site link in each direction.",
            discussion: "Example: apus lab link limit 100Mbit")

        @OptionGroup var lab: LabOptions
        @Argument(help: "A rate such as 1Gbit or 100Mbit, or none.") var rate: String

        func run() async throws {
            let limit = Quantity.isUnlimited(rate) ? nil : try parseRate(rate, option: "limit")
            try await change(lab) { try await $0.limit(to: limit) }
        }
    }

    struct Delay: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delay", abstract: "Delay the site link in each direction.", discussion: "Example: apus lab link delay 20ms")

        @OptionGroup var lab: LabOptions
        @Argument(help: "A time from 1ms to 5000ms, or none. The round trip takes twice as long.") var time: String

        func run() async throws {
            guard let milliseconds = Quantity.isUnlimited(time) ? 0 : Quantity.duration(time, in: .milliseconds) else {
                throw ValidationError("Invalid delay \"\(time)\". Use a value such as 20ms, or none.")
            }
            try await change(lab) { try await $0.delay(milliseconds: milliseconds) }
        }
    }

    /// Changes the link and prints its new state.
    private static func change(_ lab: LabOptions, _ body: (LabLink) async throws -> Void) async throws {
        let link = try await TwoSiteLab.open(prefix: lab.prefix).link
        try await body(link)
        print("Site link: \(try link.state())")
    }
}
