import ArgumentParser
import ClusterModel

/// The root of the command line.
struct Apus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus",
        abstract: "Run virtual machines (VMs) on a single server or a high availability cluster.",
        discussion: """
            A node is a host that belongs to the cluster. VM disks are stored on volumes: shared LUNs, Ceph RBD images, files on NFS, \
            or the local storage of a single server. You can run a command on any node. The node forwards the request if necessary.

            EXAMPLES
              apus init                            set up this host as a single server
              apus validate                        test the nodes, networks and shared disks
              apus node list                       list the nodes and their resources
              apus vm create web.yaml              create a VM from a definition file
              apus vm start web                    start the VM
              apus vm migrate web --to n2          live-migrate the VM to n2
              apus vm migrate web --to n2 --plan   estimate the duration and downtime

            EXIT CODES
              0  success
              1  rejected or failed (see standard error for the reason)
              2  invalid command line

            MANUAL
              /usr/share/doc/apus/manual/README.md, or Docs in the source tree
            """,
        version: "apus \(ApusVersion.current)",
        subcommands: [
            InitCommand.self,
            VMCommand.self,
            MigrationCommand.self,
            ImportCommand.self,
            BackupCommand.self,
            ReplicaCommand.self,
            NetworkCommand.self,
            FirewallCommand.self,
            DeviceCommand.self,
            ShareCommand.self,
            SiteCommand.self,
            ApplyCommand.self,
            ExportCommand.self,
            ValidateCommand.self,
            ClusterCommand.self,
            NodeCommand.self,
            EventsCommand.self,
            TasksCommand.self,
            TaskCommand.self,
            AuditCommand.self,
            LoadCommand.self,
            UserCommand.self,
            DiskCommand.self,
            VolumeCommand.self,
            EncryptionCommand.self,
            ImageCommand.self,
            ReportCommand.self,
            SupportCommand.self,
            LabCommand.self,
            CompletionCommand.self,
            VersionCommand.self,
        ])
}

struct VersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version", abstract: "Print the version of this command.",
        discussion: """
            EXAMPLE
              apus version
            """)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        if json {
            try Console.print(json: ["version": ApusVersion.current])
        } else {
            Console.print("apus \(ApusVersion.current)")
        }
    }
}

struct CompletionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "completion", abstract: "Print a shell completion script for apus.",
        discussion: """
            The script also completes VM, node and disk names if the node service is reachable.

            EXAMPLES
              apus completion bash > /etc/bash_completion.d/apus
              apus completion zsh > /usr/share/zsh/vendor-completions/_apus
              apus completion fish > /etc/fish/completions/apus.fish
            """)
    enum Shell: String, ExpressibleByArgument, CaseIterable { case bash, zsh, fish }
    @Argument(help: "The shell: bash, zsh or fish.") var shell: Shell

    func run() {
        let kind: CompletionShell =
            switch shell {
            case .bash: .bash
            case .zsh: .zsh
            case .fish: .fish
            }
        Console.print(Apus.completionScript(for: kind))
    }
}
