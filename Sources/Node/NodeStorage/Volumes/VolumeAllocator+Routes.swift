import ClusterAPI

extension VolumeAllocator {
    /// The endpoints for shared disks and for space on them.
    package static let routes: [Route<VolumeAllocator>] = [
        Route(Endpoints.disks) { allocator, _ in try await allocator.disksIncludingUnreadable() },
        Route(Endpoints.initializeDisk) { try await $0.initializeDisk($1.body) },
        Route(Endpoints.discardMachine) { try await $0.purge($1.uuid("id")) },
        Route(Endpoints.allocate) { try await $0.allocate($1.body) },
        Route(Endpoints.release) { try await $0.release($1.body) },
        Route(Endpoints.changeRoom) { try await $0.change($1.body) },
    ]
}
