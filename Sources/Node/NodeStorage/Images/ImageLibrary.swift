import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import NodeContext

/// Disk images that the cluster keeps: installation media, and what new disks begin with.
package actor ImageLibrary: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    private let storage: StorageAccess
    private let allocator: VolumeAllocator
    package nonisolated let uploads: UploadFolder
    private var nextUploadCleanup = ContinuousClock.now

    /// The images that this node is adding.
    private var additions: [ImageName: Job] {
        Dictionary(jobs.running(.image).map { (ImageName(unchecked: $0.summary.subject), $0) }) { first, _ in first }
    }

    package init(environment: NodeEnvironment, storage: StorageAccess) {
        self.environment = environment
        self.storage = storage
        allocator = VolumeAllocator(environment: environment, storage: storage)
        uploads = UploadFolder(state: environment.configuration.directories.state, node: environment.configuration.node)
    }

    package func images() async throws(APIError) -> [ImageStatus] {
        try registry.requireCluster()
        guard let state = await registry.state else { return [] }
        let kept = (state.images ?? [:]).map { status(of: $0.key, $0.value, in: state) }
        // What is still loaded has no room yet.
        let loaded = additions.compactMap { name, addition -> ImageStatus? in
            guard state.images?[name] == nil, let file = addition.detail as? FileUpload else { return nil }
            return ImageStatus(
                name: name, volume: "", byteCount: file.byteCount, digest: nil, addedAt: addition.summary.startedAt, usedBy: [],
                note: Self.note(file)
            )
        }
        return (kept + loaded).sorted { $0.name < $1.name }
    }

    private static func receivedBytes(of file: FileUpload) -> UInt64 {
        let size = try? FileManager.default.attributesOfItem(atPath: file.path)[.size] as? UInt64
        return size.flatMap(\.self) ?? 0
    }

    private static func note(_ file: FileUpload) -> String {
        let received = receivedBytes(of: file)
        return "Downloading: "
            + (file.byteCount > 0 ? "\(min(received * 100 / file.byteCount, 100))%." : "\(received >> 20) MiB received.")
    }

    private func status(of name: ImageName, _ image: LibraryImage, in state: ClusterState) -> ImageStatus {
        var note: String?
        if image.digest == nil {
            let maker = image.maker.map { state.name(of: $0) } ?? "a node"
            note =
                additions[name].map { "Adding the image: \(Int((($0.detail as? DiskProgress)?.fraction ?? 0) * 100))%." }
                ?? "The image is incomplete: \(maker) is still adding it or was interrupted."
        }
        var status = ImageStatus(
            name: name, volume: state.volumes[image.extent.disk] ?? "", byteCount: image.byteCount, digest: image.digest,
            addedAt: image.addedAt.date, usedBy: state.users(of: name), note: note)
        (status.displayName, status.allocatedByteCount) = (image.displayName, image.extent.byteCount)
        (status.isSparse, status.isISO) = (image.isSparse, image.isISO)
        return status
    }

    package func add(_ request: AddImageRequest) async throws(APIError) -> ImageStatus {
        let name = request.name
        let webFile = WebFile(request.path)
        guard webFile != nil || request.path.hasPrefix("/") else {
            throw error(.invalid, "Specify the image as an absolute path on \(node) or as a URL: https://...")
        }
        if await registry.state?.images?[name] != nil || additions[name] != nil {
            throw error(
                .refused,
                "An image named \(name) already exists. Choose another name, or remove that image first: apus image remove \(name)")
        }
        let job = Job(.image, subject: name.rawValue, title: "Adding the image \(name)", operation: Endpoints.addImage.description)
        jobs.start(job) { try await self.add(request, from: webFile, as: job) }
        return try await job.value(outlivesCaller: false)
    }

    private func add(_ request: AddImageRequest, from webFile: WebFile?, as job: Job) async throws(APIError) -> ImageStatus {
        guard let webFile else { return try await copy(request, as: job) }
        var request = request
        request.path = try await load(webFile, as: job)
        do throws(APIError) { return try await copy(request, as: job) } catch {
            // A repeated request downloads the file again.
            await uploads.finish(request.path)
            throw error
        }
    }

    /// - Returns: Where it is.
    private func load(_ file: WebFile, as job: Job) async throws(APIError) -> String {
        let byteCount = await file.byteCount() ?? 0
        let upload = try await uploads.begin(loading: UploadRequest(fileName: file.name, byteCount: byteCount))
        job.detail = upload
        job.observe {
            JobProgress(step: "Downloading", completedBytes: Self.receivedBytes(of: upload), totalBytes: byteCount > 0 ? byteCount : nil)
        }
        do { try await file.fetch(to: upload.path, mostBytes: await uploads.room() ?? 0) } catch {
            await uploads.finish(upload.path)
            throw self.error(.failed, "\(error)")
        }
        return upload.path
    }

    private func copy(_ request: AddImageRequest, as job: Job) async throws(APIError) -> ImageStatus {
        let (name, progress) = (request.name, DiskProgress())
        let file: DiskImage
        do {
            file = try await DiskImage.open(request.path, unpackingIn: configuration.directories.state) { progress.note(unpacked: $0) }
        } catch { throw self.error(.invalid, "\(error)") }
        guard file.byteCount > 0 else { throw error(.invalid, "\(request.path) is empty.") }
        // Older nodes know neither sparse images nor these properties.
        let hasLevel = await registry.state?.hasLevel(ClusterState.safeDefaultsLevel) == true
        let (isISO, sparseSpace): (Bool, UInt64?)
        do {
            isISO = try await file.isOpticalDisc()
            sparseSpace = hasLevel && !isISO ? ImageCopy.sparseSpace(data: try await file.thinByteCount(), of: file.byteCount) : nil
        } catch { throw self.error(.invalid, "\(error)") }
        let order = RoomOrder.makeImage(name: name, byteCount: sparseSpace ?? file.byteCount, volume: request.volume, maker: node)
        let grant = try await toItsEnd { [allocator] () async throws(APIError) in try await allocator.change(order) }
        guard var image = grant.image else { throw error(.failed, "Failed to allocate space for \(name).") }
        let incomplete = image
        job.detail = progress
        do {
            let space = try await storage.bytes(of: image, named: name, in: registry)
            let copy = ImageCopy(file: file, progress: progress)
            image.byteCount = file.byteCount
            if sparseSpace == nil {
                image.digest = try await copy.write(to: space)
            } else {
                let disk = storage.sparseImage(in: space, byteCount: image.wholeByteCount)
                image.digest = try await copy.write(to: disk, temporaryDirectory: configuration.directories.state)
                image.isSparse = true
            }
            if hasLevel { (image.displayName, image.isISO) = (request.displayName, isISO ? true : nil) }
            image.maker = nil
            let whole = image
            try await toItsEnd { () async throws in
                try await Job.completing(Endpoints.addImage.description, subject: name) {
                    try await self.registry.settle(.setImage(name: name, image: whole), requestedBy: self.requester) {
                        $0.images?[name] == whole
                    }
                }
            }
        } catch {
            let cause = translate(error, while: "Adding \(name)")
            do { try await toItsEnd { () async throws in try await self.discard(incomplete, named: name) } } catch {
                logger.error("failed to remove an incomplete image, will retry later", metadata: ["image": "\(name)", "error": "\(error)"])
            }
            throw cause
        }
        await uploads.finish(request.path)
        guard let state = await registry.state else { throw error(.unreachable, "\(node) has lost quorum.") }
        return status(of: name, image, in: state)
    }

    private func discard(_ image: LibraryImage, named name: ImageName) async throws(APIError) {
        try await requireQuorum(to: "remove an image")
        // If this node was fenced, the name may belong to another image by now.
        if await registry.state?.images?[name] == image { try await allocator.change(.removeImage(name: name)) }
    }

    package func remove(_ name: ImageName) async throws(APIError) {
        guard let state = await registry.state, let image = state.images?[name] else {
            throw error(.notFound, "There is no image \(name). See: apus image list")
        }
        if let maker = image.maker.flatMap({ state.nodes[$0] }), maker.name == node ? additions[name] != nil : !maker.presence.isHarmless {
            throw error(.refused, "\(name) is still being added by \(maker.name). Wait for the task, or cancel it. See: apus tasks")
        }
        try await allocator.remove(.removeImage(name: name)) { state in
            guard let current = state.images?[name], current.addedAt == image.addedAt else { return .complete }
            return current.digest == nil ? .committed : .notStarted
        }
    }

    /// Removes the images that this node did not finish. The coordinator also removes incomplete images that no node is responsible for.
    package func tidy() async {
        if ContinuousClock.now >= nextUploadCleanup {
            nextUploadCleanup = .now + .seconds(3_600)
            await uploads.tidy()
        }
        // An addition or removal can finish while the state is read, so both are checked before and after.
        let active = await storage.imageRemovals.union(additions.keys)
        guard let state = await registry.state, let id = registry.nodeID else { return }
        for (name, image) in state.images ?? [:] where image.digest == nil && !active.contains(name) {
            let isOrphan = image.maker.flatMap { state.nodes[$0] } == nil
            guard image.maker == id || isOrphan && peers.isCoordinator, await !storage.imageRemovals.contains(name),
                await registry.state?.images?[name] == image, additions[name] == nil
            else { continue }
            await allocator.finish("an incomplete image", name.rawValue, .removeImage(name: name))
        }
    }
}
