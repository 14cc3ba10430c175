import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import NodeServer
import Testing

@Suite("Calls over the socket", .timeLimit(.minutes(1)))
struct CallTests {
    /// - Returns: What the node must have received.
    private func membershipCalls(_ client: NodeClient) async throws -> [any Hashable & Sendable] {
        let (token, force, order) = (TokenRequest(lifetimeSeconds: 600), ForceRequest(force: true), JoinOrder(session: Data([5])))
        let destroy = DestroyClusterRequest(name: Samples.prod, localOnly: false, force: false)
        let preparation = JoinPreparation(secret: Data([7]), founder: Samples.n1, cluster: Samples.prod)
        let bundle = try #require(Samples.bundle)
        let delivery = MembershipDelivery(session: Data([1]), bundle: bundle)
        let leave = MemberOrder(action: .leave, clusterID: Samples.id, force: false)
        #expect(try await client.membership() == Samples.membership)
        #expect(try await client.makeToken(token) == Samples.tokenReply)
        #expect(try await client.createCluster(Samples.createCluster) == Samples.change)
        #expect(try await client.addNode(AddNodeRequest(token: "apus1abc")) == Samples.change)
        #expect(try await client.evictNode(Samples.n2, force) == Samples.change)
        #expect(try await client.stopNode(Samples.n2, force) == Samples.change)
        #expect(try await client.startNode(Samples.n2) == Samples.change)
        #expect(try await client.pauseNode(Samples.n2, PauseNodeRequest(drain: true)) == Samples.change)
        #expect(try await client.resumeNode(Samples.n2, ResumeNodeRequest(failback: true)) == Samples.change)
        #expect(try await client.confirmNodeOff(Samples.n2) == Samples.change)
        #expect(try await client.fenceNode(Samples.n2) == Samples.change)
        let (update, work) = (UpdateClusterRequest(packages: nil), HostWork(update: Samples.id, action: .look, packages: nil))
        #expect(try await client.shutDownCluster() == Samples.change)
        #expect(try await client.updateCluster(update) == Samples.updateStatus)
        #expect(try await client.updateStatus() == Samples.updateStatus)
        #expect(try await client.cancelUpdate() == Samples.updateStatus)
        #expect(try await client.hostUpdate() == Samples.hostUpdate)
        try await client.work(work)
        #expect(try await client.destroyCluster(destroy) == Samples.change)
        try await client.changeMembership(leave)
        #expect(try await client.prepareJoin(preparation) == Samples.joinOffer)
        try await client.deliverMembership(delivery)
        try await client.activateMembership(order)
        #expect(try await client.joinState(order) == Samples.joinState)
        try await client.abortJoin(order)
        let (quorum, forced) = (SetQuorumRequest(isDynamic: true), ForceQuorumRequest(reason: "n2 burnt down"))
        #expect(try await client.clusterStatus() == Samples.report)
        #expect(try await client.setQuorum(quorum) == Samples.report)
        #expect(try await client.setMemory(SetMemoryRequest(percent: 150)) == Samples.report)
        #expect(try await client.forceQuorum(forced) == Samples.report)
        #expect(try await client.backUpCluster() == Samples.clusterBackup)
        #expect(try await client.restoreCluster(Samples.restoreCluster) == Samples.change)
        let witness = SetWitnessRequest(witness: .share("/srv/witness"), force: true)
        #expect(try await client.setWitness(witness) == Samples.change)
        #expect(try await client.corosyncFiles() == Samples.corosyncFiles)
        #expect(try await client.events(after: 6) == Samples.events)
        try await client.noteEvent(Samples.note)
        let (fencingOrder, device) = (FencingOrderRequest(order: [.agent]), FenceDeviceRequest(device: Samples.fenceDevice))
        #expect(try await client.fencing() == Samples.fencing)
        #expect(try await client.setFencingOrder(fencingOrder) == Samples.fencing)
        #expect(try await client.setFenceDevice(of: Samples.n2, device) == Samples.fencing)
        #expect(try await client.testFenceDevice(of: Samples.n2) == Samples.fenceAnswers)
        #expect(try await client.fenceAgent("fence_ipmilan").options == ["ip"])
        #expect(try await client.askFenceDevice(of: Samples.n2) == Samples.fenceAnswers[0])
        let (receiver, name) = (SetReceiverRequest(receiver: Samples.mailReceiver), Samples.mailReceiver.name)
        #expect(try await client.receivers() == Samples.receivers)
        #expect(try await client.setReceiver(receiver) == Samples.receivers)
        #expect(try await client.removeReceiver(name) == Samples.receivers)
        #expect(try await client.testReceiver(name) == Samples.receiverAnswers)
        #expect(try await client.tryReceiver(name) == Samples.receiverAnswers[0])
        let validate = StartValidationRequest(tokens: ["apus1abc"], tests: ["network"])
        let free = FreeProbeRequest(secret: Data([7]), request: Samples.probeRequest)
        #expect(try await client.validationOffer() == Samples.validationOffer)
        #expect(try await client.startValidation(validate) == Samples.validation)
        #expect(try await client.cancelValidation(Samples.id) == Samples.validation)
        #expect(try await client.validationReport(Samples.id) == Samples.validationRun)
        #expect(try await client.keptReports() == Samples.keptReports)
        try await client.fetchReports(ReportNotice(node: Samples.n2))
        #expect(try await client.probe(Samples.probeRequest) == Samples.probeReply)
        #expect(try await client.probeFree(free) == Samples.probeReply)
        return [
            token, Samples.createCluster, AddNodeRequest(token: "apus1abc"), force, force, Samples.n2, PauseNodeRequest(drain: true),
            ResumeNodeRequest(failback: true), Samples.n2, Samples.n2, update, work, destroy, leave, preparation,
            delivery,
            order, order, order, quorum, SetMemoryRequest(percent: 150), forced, Samples.backupNote, Samples.restoreCluster, witness,
            UInt64(6), Samples.note,
            fencingOrder, device, Samples.n2,
            "fence_ipmilan",
            Samples.n2, receiver, name, name, name, validate, Samples.id, Samples.id,
            ReportNotice(node: Samples.n2), Samples.probeRequest, free,
        ]
    }

    /// What came with the console in the browser.
    private func consoleCalls(_ client: NodeClient) async throws -> [any Hashable & Sendable] {
        let plan = PlanMigrationsRequest(kind: .quick)
        #expect(try await client.planMigrations(of: Samples.web, plan) == Samples.plans)
        #expect(try await client.events(before: 6) == Samples.events)
        #expect(try await client.tasks() == [Samples.task])
        #expect(try await client.ownTasks() == [Samples.task])
        #expect(try await client.loads() == [Samples.load])
        #expect(try await client.loadHistory(of: "n1", hours: 24) == Samples.history)
        #expect(try await client.ownLoadHistory(of: Samples.id, hours: 24) == Samples.history)
        #expect(try await client.capacity() == [Samples.capacity])
        #expect(try await client.evidence() == [Samples.evidence])
        #expect(try await client.ownEvidence() == Samples.evidence)
        #expect(try await client.users() == [Samples.user])
        #expect(try await client.setUser(Samples.anna, Samples.userRequest) == Samples.user)
        try await client.removeUser(Samples.anna)
        #expect(try await client.setSecondFactor(of: Samples.anna, Samples.secondFactor) == Samples.recoveryWords)
        try await client.removeSecondFactor(of: Samples.anna)
        #expect(try await client.makeAccessToken(of: Samples.anna, Samples.tokenRequest) == Samples.tokenOfUser)
        try await client.removeAccessToken(Samples.tokenRequest.label, of: Samples.anna)
        #expect(try await client.signOn().provider?.client == "apus")
        #expect(try await client.signOn().provider?.secret == nil)
        #expect(try await client.setSignOn(SignOnRequest(provider: Samples.provider)).provider?.secret == nil)
        #expect(try await client.doors() == [Samples.door])
        return [
            plan, UInt64(6), Samples.userRequest, Samples.anna, Samples.secondFactor, Samples.anna, Samples.tokenRequest,
            Samples.tokenRequest.label,
            SignOnRequest(provider: Samples.provider),
        ]
    }

    private func networkCalls(_ client: NodeClient) async throws -> [any Hashable & Sendable] {
        #expect(try await client.networks() == [Samples.network])
        #expect(try await client.setNetwork(Samples.network.network) == [Samples.network])
        #expect(try await client.removeNetwork(Samples.network.network.name).isEmpty)
        #expect(try await client.changeHostNetwork(Samples.hostNetworkRequest) == Samples.hostNetwork)
        return [Samples.network.network, Samples.network.network.name, Samples.hostNetworkRequest]
    }

    private func backupCalls(_ client: NodeClient) async throws -> [any Hashable & Sendable] {
        let plan = Samples.backupPlan.plan.name
        #expect(try await client.backupPlans() == [Samples.backupPlan])
        #expect(try await client.setBackupPlan(Samples.setBackupPlan) == [Samples.backupPlan])
        #expect(try await client.removeBackupPlan(plan).isEmpty)
        #expect(try await client.runBackupPlan(plan) == [Samples.backupPlan])
        #expect(try await client.backupKey().key.exposed == "fir-tree")
        #expect(try await client.keptBackups(of: Samples.web) == [Samples.keptBackup])
        #expect(try await client.restoreBackup(Samples.restoreBackup) == Samples.vmStatus)
        #expect(try await client.restoreFiles(Samples.restoreFiles) == Samples.restoredFiles)
        #expect(try await client.verifyBackup(Samples.verifyBackup) == Samples.verification)
        #expect(try await client.lastVerification(of: Samples.web) == Samples.verification)
        try await client.backUp(Samples.web, by: plan)
        #expect(try await client.repositories() == [Samples.repository])
        #expect(try await client.previewBackupPlan(Samples.setBackupPlan) == Samples.planPreview)
        #expect(try await client.selectBackup(Samples.backupSelection) == Samples.keptBackup)
        #expect(try await client.addRepository(Samples.repositoryAccess) == Samples.repository)
        #expect(try await client.removeRepository(Samples.removeRepository) == [Samples.repository])
        #expect(try await client.checkRepository(Samples.checkRepository) == Samples.repository)
        #expect(try await client.recoverCluster(Samples.recoverCluster) == Samples.change)
        #expect(try await client.probeRepository(Samples.repositoryAccess) == Samples.repositoryProbe)
        return [
            Samples.setBackupPlan, plan, plan, Samples.keyNote, Samples.web, Samples.restoreBackup, Samples.restoreFiles,
            Samples.verifyBackup, Samples.web, plan, Samples.setBackupPlan, Samples.backupSelection, Samples.repositoryAccess,
            Samples.removeRepository, Samples.checkRepository, Samples.recoverCluster, Samples.repositoryAccess,
        ]
    }

    @Test("Every operation arrives as asked and comes back as answered")
    func everyOperation() async throws {
        try await RunningServer.with { server in
            let client = NodeClient(socketPath: server.socketPath)
            try await client.warmUp()
            #expect(try await client.openAPI() == OpenAPIDocument(version: "0.0.0-test", endpoints: Endpoints.all))
            #expect(try await client.nodes() == Samples.nodeStatuses)
            #expect(try await client.machines() == [Samples.vmStatus])
            #expect(try await client.machine(Samples.web) == Samples.vmStatus)
            #expect(try await client.createMachine(Samples.createRequest) == Samples.vmStatus)
            try await client.deleteMachine(Samples.web)
            #expect(try await client.changeMachine(Samples.web, Samples.changeRequest) == Samples.vmStatus)
            #expect(try await client.backUpMachine(Samples.web, Samples.backupRequest) == Samples.backup)
            try await client.cancelBackup(of: Samples.web)
            #expect(try await client.moveDisks(of: Samples.web, Samples.moveDisksRequest) == Samples.vmStatus)
            #expect(try await client.snapshots(of: Samples.web) == [Samples.snapshot])
            #expect(try await client.takeSnapshot(of: Samples.web, Samples.snapshotRequest) == Samples.snapshot)
            try await client.deleteSnapshot(Samples.snapshot.name, of: Samples.web)
            #expect(try await client.revertMachine(Samples.web, to: Samples.snapshot.name) == Samples.vmStatus)
            #expect(try await client.deletedMachines() == [Samples.deletedMachine])
            #expect(try await client.restoreMachine(Samples.id, Samples.restoreRequest) == Samples.vmStatus)
            try await client.discardMachine(Samples.id)
            #expect(try await client.images() == [Samples.image])
            #expect(try await client.addImage(Samples.addImageRequest) == Samples.image)
            #expect(try await client.beginUpload(UploadRequest(fileName: "debian.iso", byteCount: 3)) == Samples.upload)
            #expect(try await client.addToUpload(Samples.id, from: 0, BinaryContent(Data([1, 2, 3]))) == Samples.upload)
            try await client.endUpload(Samples.id)
            try await client.removeImage(Samples.imageName)
            #expect(try await client.changeRoom(Samples.roomOrders[0]) == Samples.roomGrant)
            #expect(try await client.startMachine(Samples.web) == Samples.vmStatus)
            #expect(try await client.stopMachine(Samples.web, force: true) == Samples.vmStatus)
            #expect(try await client.setPolicy(of: Samples.web, Samples.policy) == Samples.vmStatus)
            #expect(try await client.balance() == [Samples.balanceMove])
            #expect(try await client.planMigration(Samples.order) == Samples.plan)
            #expect(try await client.startMigration(Samples.order) == Samples.migration)
            #expect(try await client.cancelMigration(of: Samples.web) == Samples.cancelledMigration)
            #expect(try await client.migrations() == [Samples.endedMigration])
            #expect(try await client.disks() == [Samples.diskStatus])
            #expect(try await client.initializeDisk(Samples.initializeRequest) == Samples.diskStatus)
            #expect(try await client.growVolume(Samples.volume) == Samples.diskStatus)
            #expect(try await client.drainVolume(Samples.drainVolume) == Samples.diskStatus)
            #expect(try await client.resumeVolume(Samples.volume) == Samples.diskStatus)
            try await client.removeVolume(Samples.volume)
            try await client.performVolumeStep(Samples.volumeStep)
            #expect(try await client.facts() == Samples.facts)
            #expect(try await client.ownMachines() == [Samples.vmStatus])
            #expect(try await client.ownMigrations() == [Samples.migration])
            #expect(try await client.load() == Samples.load)
            #expect(try await client.metrics() == Samples.metrics)
            #expect(try await client.allocate(Samples.allocation) == Samples.machine)
            try await client.release(Samples.machine)
            #expect(try await client.checkIncoming(Samples.offer) == Samples.check)
            #expect(try await client.prepareIncoming(Samples.offer) == Samples.ready)
            #expect(try await client.resumeIncoming(Samples.resume) == Samples.resumed)
            #expect(try await client.deliverFrames(Samples.delivery) == Samples.delivered)
            #expect(try await client.recoverIncoming(Samples.id) == Samples.ready)
            try await client.discardIncoming(Samples.id, reason: "cancelled")
            #expect(try await client.incomingState(Samples.id) == Samples.incoming)
            #expect(try await client.fence(Samples.fenceOrder) == Samples.fenceReply)
            #expect(try await client.openLinkTest() == Samples.linkTest)
            let membership = try await membershipCalls(client)
            let console = try await consoleCalls(client)
            let backups = try await backupCalls(client)
            let networks = try await networkCalls(client)
            // Everything reached the node but openapi, ping, the five streams, a machine's screen and serial port, and what browsers sign in with.
            // The backup and the key of backups leave a line in the history, and the provider was asked for twice.
            let asked = await server.node.asked.count
            #expect(asked == Endpoints.all.count - 19 + 3)
            let bodies: [any Hashable & Sendable] = [
                Samples.web, Samples.createRequest, Samples.web, Samples.changeRequest, Samples.backupRequest, Samples.web,
                Samples.moveDisksRequest, Samples.web,
                Samples.snapshotRequest, Samples.snapshot.name, Samples.snapshot.name, Samples.restoreRequest, Samples.id,
                Samples.addImageRequest, UploadRequest(fileName: "debian.iso", byteCount: 3), BinaryContent(Data([1, 2, 3])), Samples.id,
                Samples.imageName, Samples.roomOrders[0], Samples.web, StopMachineRequest(force: true),
                Samples.policy,
                Samples.order,
                Samples.order, Samples.web, Samples.initializeRequest, Samples.volume, Samples.drainVolume, Samples.volume, Samples.volume,
                Samples.volumeStep, Samples.allocation, Samples.machine, Samples.offer, Samples.offer,
                Samples.resume, Samples.delivery, Samples.id, DiscardRequest(reason: "cancelled"), Samples.id,
                Samples.fenceOrder,
            ]
            #expect(await server.node.received(bodies + membership + console + backups + networks))
            await client.close()
        }
    }

    @Test("Errors keep their code, text and node", arguments: APIError.Code.allCases)
    func errors(code: APIError.Code) async throws {
        let error = APIError(code, "It is \"so\" – naïvely.", node: Samples.n2)
        try await RunningServer.with { server in
            await server.node.fail(with: error)
            let client = NodeClient(socketPath: server.socketPath)
            await #expect(throws: error) { try await client.machines() }
            await #expect(throws: error) { try await client.followMigration(Samples.id) }
            await #expect(throws: error) { try await client.deleteMachine(Samples.web) }
        }
    }

    @Test("A slow call holds up no other")
    func concurrent() async throws {
        try await RunningServer.with { server in
            await server.node.take(.milliseconds(300))
            let client = NodeClient(socketPath: server.socketPath)
            let start = ContinuousClock.now
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<60 { group.addTask { _ = try await client.machines() } }
                try await group.waitForAll()
            }
            #expect(ContinuousClock.now - start < .seconds(9))
        }
    }

    @Test("A call that takes too long is given up at its deadline")
    func deadline() async throws {
        try await RunningServer.with { server in
            await server.node.take(.seconds(20))
            let client = NodeClient(socketPath: server.socketPath).waiting(.milliseconds(200))
            let start = ContinuousClock.now
            let error = await #expect(throws: APIError.self) { try await client.machines() }
            #expect(error?.code == .timeout)
            #expect(error?.message.contains("200 ms") == true)
            #expect(ContinuousClock.now - start < .seconds(5))
        }
    }

    @Test("A call that is cancelled ends at once")
    func cancellation() async throws {
        try await RunningServer.with { server in
            await server.node.take(.seconds(20))
            let client = NodeClient(socketPath: server.socketPath)
            let start = ContinuousClock.now
            let call = Task { try await client.machines() }
            try await Task.sleep(for: .milliseconds(100))
            call.cancel()
            await #expect(throws: APIError.self) { try await call.value }
            #expect(ContinuousClock.now - start < .seconds(5))
        }
    }

    @Test("Where no node service is, the message says what to do")
    func nobodyThere() async throws {
        let error = await #expect(throws: APIError.self) { try await NodeClient(socketPath: "/tmp/apus-api-none.sock").nodes() }
        #expect(error?.code == .unreachable)
        #expect(error?.message.contains("systemctl status apusd") == true)
    }

    @Test("Frames up to 32 MiB pass, other bodies up to 4 MiB")
    func bodySizes() async throws {
        try await RunningServer.with { server in
            let client = NodeClient(socketPath: server.socketPath)
            let frames = (0..<10_000).map { CapturedFrame(interface: "lan", bytes: Data(repeating: UInt8($0 & 255), count: 1_524)) }
            let resume = ResumeRequest(migration: Samples.id, epoch: 8, frames: frames)
            #expect(try await client.resumeIncoming(resume) == Samples.resumed)
            #expect(await server.node.received([resume]))
            var request = Samples.createRequest
            request.image = String(repeating: "x", count: 5 << 20)
            let tooLong = request
            let error = await #expect(throws: APIError.self) { try await client.createMachine(tooLong) }
            #expect(error?.message.contains("4 MiB") == true, "\(String(describing: error))")
            try await client.warmUp()
        }
    }

    @Test("Path and body must name the same machine")
    func mismatch() async throws {
        try await RunningServer.with { server in
            let body = String(decoding: try APICoding.encoder.encode(Samples.order), as: UTF8.self)
            let reply = try await RawHTTP.exchange(server.socketPath, RawHTTP.post("/v1/machines/other/migration", body))
            #expect(reply.hasPrefix("HTTP/1.1 400"))
            #expect(await server.node.asked.isEmpty)
        }
    }
}
