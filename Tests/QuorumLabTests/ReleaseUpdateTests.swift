import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a host gets the next release of Debian only when nothing speaks against it, alone if that is wanted, and takes machines again afterwards.
/// What systemd and apt do on a host is played here; `Lab/upgrade.sh` tries the real ones.
@Suite(.serialized, .cluster, .enabled(if: geteuid() == 0, "The lab needs root."))
struct ReleaseUpdateTests {
    /// Stands for `host-update` of the package.
    private static let work = #"""
        #!/bin/sh
        folder=$1
        { read -r update; read -r action; read -r release; } <"$folder/order"
        case $action in
          look) printf 'from 12\nto 13\nroom / 900000000 %s\n' "$(cat /run/apus/needed)" >"$folder/outlook"; end=due ;;
          install) end=installed; touch /run/reboot-required ;;
        esac
        echo "$update $end" >"$folder/phase"
        rm "$folder/order"
        """#
    private static let systemctl = #"""
        #!/bin/sh
        case "$*" in
          is-active*)
            # As while systemd replaces itself.
            [ ! -e /var/lib/apus/host-update/order ] || { echo "Failed to connect to bus: Connection refused" >&2; exit 1; }
            echo inactive; exit 3
            ;;
          start*) { sleep 2; /usr/lib/apus/host-update /var/lib/apus/host-update; } >/dev/null 2>&1 & ;;
          *reboot*)
            cat /proc/sys/kernel/random/uuid >/run/apus/boot
            mount --bind /run/apus/boot /proc/sys/kernel/random/boot_id
            rm /run/reboot-required
            ;;
        esac
        """#

    /// Replaces systemd and apt on a node with scripts.
    func play(on node: LabNode) async throws {
        for (name, text) in [("work", Self.work), ("systemctl", Self.systemctl)] {
            try Data(text.utf8).write(to: URL(filePath: node.runtimeFolder + "/" + name))
        }
        let script = """
            for folder in bin lib; do
              mkdir -p /run/played/$folder /run/played/$folder.work
              mount -t overlay -o lowerdir=/usr/$folder,upperdir=/run/played/$folder,workdir=/run/played/$folder.work overlay /usr/$folder
            done
            mkdir -p /usr/lib/apus
            install -m 755 /run/apus/work /usr/lib/apus/host-update
            install -m 755 /run/apus/systemctl /usr/bin/systemctl
            # A kernel that the host has installed but does not run would make every update need a reboot.
            if kernel=$(readlink /vmlinuz || readlink /boot/vmlinuz); then
              echo "${kernel##*vmlinuz-}" >/run/played/osrelease
              mount --bind /run/played/osrelease /proc/sys/kernel/osrelease
            fi
            """
        try await node.check(["sh", "-euc", script])
    }

    /// Polls the status across a restart of the node service, as the CLI of 0.3.0 does, until no update is in progress.
    private func firstReportedEnd(asking client: NodeClient) async throws -> ClusterUpdateStatus {
        var status: ClusterUpdateStatus?
        let hasEnded = try await eventually(within: 90, every: 10) {
            do throws(APIError) {
                status = try await client.call(Endpoints.updateStatus)
            } catch {
                guard [.unreachable, .timeout].contains(error.code) else { throw error }
            }
            return status?.isUnderWay == false
        }
        return try #require(hasEnded ? status : nil)
    }

    @Test("One that lacks room is left alone; with room it gets the release, restarts, and takes machines again", .timeLimit(.minutes(4)))
    func release() async throws {
        let stage = try await ClusterStage.settled()
        let (client, node) = (try stage.client(of: ClusterStage.n1), try stage.node(ClusterStage.n2))
        try await play(on: node)
        let request = UpdateClusterRequest(packages: nil, release: "trixie", nodes: [ClusterStage.n2])
        for (needed, problem) in [("5000000000", "/ on n2 has 858 MiB free"), ("500000000", nil)] as [(String, String?)] {
            try Data(needed.utf8).write(to: URL(filePath: node.runtimeFolder + "/needed"))
            let status = try await client.call(Endpoints.updateCluster, body: request)
            #expect(status.isUnderWay && status.nodes == [ClusterStage.n2])
            let task = try #require(try await client.tasks().first { $0.title == "Updating the hosts" && $0.outcome == nil })
            // An update restarts the node service that the client uses.
            if problem == nil {
                try stage.signal(ClusterStage.n1, SIGTERM, "apusd")
            }
            async let firstEnd = firstReportedEnd(asking: client)
            #expect(try await client.waiting(.seconds(90)).wait(for: task.id).task.outcome == (problem == nil ? .done : .failed))
            let end = try await firstEnd
            #expect(end.lastEvent > status.lastEvent, "The node reported a state from before the update as its end.")
            #expect(end.problem?.contains(problem ?? "-") ?? false == (problem != nil), "\(end)")
            #expect(FileManager.default.fileExists(atPath: node.runtimeFolder + "/boot") == (problem == nil), "whether it has restarted")
        }
        #expect(try #require(await stage.status(ClusterStage.n1)).nodes.allSatisfy { $0.state == .up })
        let sentences = try await client.events(after: 0).map(\.sentence)
        #expect(
            sentences.contains("Installing Debian 13 on n2.") && sentences.contains("n2 was resumed and accepts VMs again."), "\(sentences)"
        )
        _ = try await client.call(Endpoints.updateCluster, body: request)
        let task = try #require(try await client.tasks().first { $0.title == "Updating the hosts" && $0.outcome == nil })
        try await client.call(Endpoints.cancelTask, task.id)
        #expect(try await client.waiting(.seconds(90)).wait(for: task.id).task.outcome == .cancelled)
    }
}
