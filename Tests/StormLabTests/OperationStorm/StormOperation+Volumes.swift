import ClusterAPI
import ClusterModel
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// The commands for volumes on Ceph or NFS.
    ///
    /// An interrupted command must succeed when it is repeated on the idle cluster.
    static let onBackends: [Self] = [
        Self("add-volume", when: \.canAddVolume) { call in
            let (storm, label) = (call.storm, "extra\(call.id)")
            let command = try storm.addVolumeCommand(label: label)
            // The second site has no mapping for the new volume.
            if try await call.apus(command + " --size 2G"), !call.vm.isReplicated {
                try await call.apus("vm move-disks \(call.vm) \(label)")
            }
            call.afterRound {
                // After a crash, the image or file can exist without being listed. The command then asks you to omit the size.
                if !call.succeeded, try await !storm.attempt(command + " --size 2G", on: call.node) { try await storm.require(command) }
                try await storm.requireVolume(label, byteCount: 2 << 30)
                storm.extraVolume = label
            }
        },
        Self("remove-volume", when: \.canRemoveVolume) { call in
            guard let label = call.storm.extraVolume else { return }
            guard try await call.storm.attempt("disk drain \(label)", on: call.node) else { return }
            try await call.apus("disk remove \(label)")
            call.afterRound {
                if !call.succeeded, try await call.storm.volume(label) != nil { try await call.storm.require("disk remove \(label)") }
                try await call.storm.requireVolume(label, byteCount: nil)
                call.storm.extraVolume = nil
            }
        },
        Self("grow-volume") { call in
            call.storm.growthByteCount += 16 << 20
            let (label, initialSize) = call.storm.growingVolume
            let size = initialSize + call.storm.growthByteCount
            let command = "disk grow \(label) --size \(size >> 20)MiB"
            try await call.apus(command)
            call.afterRound {
                if !call.succeeded { try await call.storm.require(command) }
                try await call.storm.requireVolume(label, byteCount: size)
            }
        },
    ]

    /// `csv2` is on Ceph in every lab that has it.
    static let onCeph: [Self] = [
        Self("set-monitors") { call in
            // Two spellings of the same monitor. A change makes all nodes reconnect.
            let monitor = "v2:\(LabNetwork.sanAddress):3300"
            try await call.apus("disk set csv2 --monitors \(call.pick([monitor, "[\(monitor)]"]))")
        }
    ]
}

extension StormCall {
    fileprivate var canAddVolume: Bool { storm.extraVolume == nil }
    fileprivate var canRemoveVolume: Bool { storm.extraVolume != nil }
}

extension OperationStorm {
    func volume(_ label: String) async throws -> SharedDiskStatus? {
        try await sites.hq.client().disks().first { if case .clusterSharedVolume(_, label) = $0.content { true } else { false } }
    }

    /// The volume on Ceph or NFS that the storm enlarges.
    fileprivate var growingVolume: (label: String, initialSize: UInt64) {
        settings.storage == .nfs ? ("csv1", LabShare.volumeByteCount) : ("csv2", lab.description.disks[2].byteCount)
    }

    /// The command that adds an existing volume, or creates one if you append a size.
    fileprivate func addVolumeCommand(label: String) throws -> String {
        if settings.storage == .nfs { return "disk add nfs \(LabShare.name) --label \(label)" }
        let ceph = try lab.ceph()
        return "disk add ceph \(ceph.image(label).name) --label \(label) \(ceph.connectionArguments.joined(separator: " "))"
    }

    /// Waits until the cluster lists a volume with this size, or no such volume if the size is nil.
    fileprivate func requireVolume(_ label: String, byteCount: UInt64?) async throws {
        try await wait(for: "the change of volume \(label)") {
            let found = try await volume(label)?.byteCount
            return found == byteCount ? [] : [found.map { "it has \($0) bytes" } ?? "it is missing"]
        }
    }
}
