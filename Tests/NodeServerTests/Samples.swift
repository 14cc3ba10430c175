import ClusterAPI
import ClusterModel
import Foundation
import Validation

/// A value of every type that crosses the API, with every optional member set. Dates are whole milliseconds, which is what JSON keeps.
enum Samples {
    static let siteFailover = SiteFailoverResult(vm: VMName(unchecked: "web"), point: UUID(), dataLossSeconds: 12)
    static let n1 = NodeName(unchecked: "n1")
    static let n2 = NodeName(unchecked: "n2")
    static let web = VMName(unchecked: "web")
    static let id = UUID(uuidString: "6F1B2C3D-0000-4000-8000-123456789ABC") ?? UUID()
    static let mac = MACAddress("52:54:00:12:34:56")

    static let definition = VMDefinition(
        name: web, id: id, memoryMiB: 512, vcpus: 2, cpuModel: "Nehalem", machineType: "pc-q35-7.2",
        firmware: .kernel(path: "/boot/vmlinuz", initrd: "/boot/initrd", commandLine: "console=ttyS0"),
        disks: [VMDisk(name: "root", byteCount: 1 << 30, port: 2)],
        interfaces: mac.map {
            [VMInterface(name: "lan", mac: $0, bridge: "br0", port: 1, hasMACFilter: true, addresses: [IPNetwork("192.0.2.10")!])]
        } ?? [], vnc: true, onCrash: .stop,
        cdroms: [CDROMDrive(image: imageName), CDROMDrive(image: nil)], boot: ["cdrom", "root"],
        cloudInit: CloudInit(
            user: "shop", passwordHash: "$6$salt$hash", sshKeys: ["ssh-ed25519 AAAA me"], userData: "#!/bin/sh\n", network: "version: 2\n"))
    static let imageName = ImageName(unchecked: "debian-12")
    static let image = ImageStatus(
        name: imageName, volume: "csv1", byteCount: 700 << 20, digest: String(repeating: "ab", count: 32),
        addedAt: Date(timeIntervalSince1970: 1_800_000_000), usedBy: [web], note: "It is being added: 5 %.")
    static let addImageRequest = AddImageRequest(name: imageName, path: "/srv/debian.iso", volume: "csv1")
    static let changeRequest = ChangeMachineRequest(definition: definition, basis: definition)
    static let deletedMachine = DeletedMachineStatus(
        definition: definition, deletedAt: Date(timeIntervalSince1970: 1_800_000_000), deletedBy: "anna", byteCount: 1 << 30)
    static let backup = MachineBackup(node: n1, definition: "/srv/web.yaml", images: ["root": "/srv/web-root.img"])
    static let backupRequest = BackupRequest(folder: "/srv")
    static let backupPlan = BackupPlanStatus(
        plan: BackupPlan(
            name: BackupPlanName(unchecked: "nightly"), repository: "/mnt/nas/apus", machines: [web], tag: MachineTag(unchecked: "shop"),
            minute: 90,
            timeZone: "Europe/Berlin", keep: BackupRetention(days: 7, weeks: 4, months: 12)),
        nextAt: Date(timeIntervalSince1970: 1_800_000_000),
        run: .init(
            beganAt: Date(timeIntervalSince1970: 1_799_913_600), endedAt: Date(timeIntervalSince1970: 1_799_913_700), doneCount: 1,
            leftCount: 0,
            problem: "It is full."),
        machines: [.init(name: web, backedUpAt: Date(timeIntervalSince1970: 1_799_827_200), problem: "The disk is full.", isLate: true)])
    static let keptBackup = KeptBackup(
        id: "17bd3c92", date: Date(timeIntervalSince1970: 1_799_827_200), machine: web, plan: backupPlan.plan.name)
    static let setBackupPlan = SetBackupPlanRequest(plan: backupPlan.plan, key: Secret("fir-tree"))
    static let planPreview = BackupPlanPreview(deleted: [keptBackup], foreignCount: 2)
    static let impactRequest = ProtectionImpactRequest(
        deletedVMs: [web], tags: ["db": [MachineTag(unchecked: "shop")]], plans: [backupPlan.plan], removedPlans: [backupPlan.plan.name])
    static let loss = ProtectionLoss(web, .filters, setting: "macFilter.lan", "Adapter lan of web would lose its MAC filter.")
    static let impact = ProtectionImpact(warnings: [], losses: [loss])
    static let backupSelection = BackupSelection(machine: web, at: moment, id: "17bd3c92", machineID: id)
    static let repository = {
        var record = BackupRepository(id: "60bbb794", warnings: ["n2 cannot open it."])
        record.s3 = S3Settings(region: "north-1", bucketLookup: .dns, proxy: "http://proxy.example.org:3128")
        let time = WallTime(milliseconds: 1_800_000_000_000)
        record.check = RepositoryCheck(at: time, part: 3, damaged: [DamagedBackup(id: "17bd3c92", machine: web, madeAt: time)])
        return RepositoryStatus(location: "/mnt/nas/apus", record: record, plans: [backupPlan.plan.name])
    }()
    static let repositoryAccess = RepositoryAccess(location: "/mnt/nas/apus", key: Secret("fir-tree"))
    static let repositoryProbe = RepositoryProbe(id: "60bbb794", problem: "None.", hasOtherKey: false, isLocal: true)
    static let removeRepository = RemoveRepositoryRequest(location: "/mnt/nas/apus")
    static let checkRepository = CheckRepositoryRequest(location: "/mnt/nas/apus", readsAllData: true, forget: ["17bd3c92"])
    static let recoverCluster = RecoverClusterRequest(location: "/mnt/nas/apus", cluster: "prod", start: true)
    static let network = NetworkStatus(
        network: ClusterNetwork(name: NetworkName(unchecked: "office"), uplink: "bond0", vlan: 20, isIsolated: true, note: "second floor"),
        machines: [web], nodes: ["n1": NetworkReach(bridge: "apus-bond0"), "n2": NetworkReach(problem: "It has no interface bond0.")])
    static let share = ShareStatus(
        share: FileShare(
            name: ShareName(unchecked: "nas"), kind: .smb, server: "nas", path: "b", use: .backups, user: "anna", domain: "HQ"),
        directory: "/mnt/apus-shares/nas/apus-backups", usedBy: ["the witness"],
        nodes: ["n1": ShareMount(.mounted, freeBytes: 1 << 30), "n2": ShareMount(.failed, problem: "nas does not respond.")])
    static let devices = NodeDevices(
        node: n1,
        interfaces: [
            NodeInterface(name: "eno1", kind: .adapter, master: "br0", hasLink: true, mac: "", mtu: 1_500, addresses: [], isManaged: false)
        ], disks: [NodeDisk(path: "/dev/sda", byteCount: 1 << 30, model: "SSD", serial: "1", transport: "sata", usage: "System disk")])
    static let hostNetworkRequest = HostNetworkRequest(take: "bond0", isPlan: true)
    static let hostNetwork = HostNetworkReport(node: n1, steps: ["ip link set dev bond0 up"], networks: network.nodes)
    static let restoreFiles = RestoreFilesRequest(machine: web, at: moment, paths: ["/etc"], folder: "/root/web", fileSystem: "/dev/sdb1")
    static let download = PreparedDownload(id: id, machine: web, fileName: "hosts", byteCount: 9, expiresAt: moment)
    static let backupListing = BackupListing(
        fileSystems: [BackupFileSystem(device: "/dev/sda1", type: "ext4", mountPoint: "/")], fileSystem: nil,
        entries: [BackupFile(name: "hosts", path: "/etc/hosts", kind: .file)], totalCount: 1)
    static let auditRecord = AuditRecord(
        time: moment, user: "anna", address: nil, request: "DELETE /v1/machines/web", action: "Deleting web", result: "done")
    static let restoredFiles = RestoredFiles(backup: keptBackup, node: n1, folder: "/root/web")
    static let verifyBackup = VerifyBackupRequest(machine: web, at: moment, port: 22, address: IPNetwork("192.0.2.7"), seconds: 60)
    static let verification = BackupVerification(
        backup: keptBackup, verifiedAt: moment, node: n1, seconds: 12.5, answeredBy: "port 22", problem: "None.", screen: Data([1, 2]))
    static let restoreBackup = RestoreBackupRequest(
        machine: web, at: Date(timeIntervalSince1970: 1_799_827_200), name: VMName(unchecked: "web-old"), volume: "csv1")
    static let moveDisksRequest = MoveDisksRequest(volume: "fast", disks: ["root"], isCompacted: true)
    static let snapshotRequest = SnapshotRequest(name: SnapshotName(unchecked: "before"))
    static let snapshot = MachineSnapshot(name: snapshotRequest.name, takenAt: Date(timeIntervalSince1970: 1_800_000_000))
    static let restoreRequest = RestoreMachineRequest(name: web)
    static let roomOrders: [RoomOrder] = [
        .extend(machine: web, disks: ["root": 1 << 30]), .move(machine: web, disks: ["root"], volume: "csv2"), .tidy(machine: web),
        .makeImage(name: imageName, byteCount: 700 << 20, volume: "csv1", maker: n1), .removeImage(name: imageName), .discard(machine: id),
        .convert(machine: web, encryption: VMEncryption(key: keyStatus.id, nonce: id)),
    ]
    static let roomGrant = RoomGrant(
        machine: machine,
        image: LibraryImage(
            extent: extent, byteCount: 700 << 20, digest: "ab", addedAt: WallTime(milliseconds: 1_800_000_000_000),
            maker: NodeID(rawValue: 1)))
    static let disk = DiskID("naa.6001405abcdef")
    static let extent = Extent(disk: disk, byteOffset: 1 << 20, byteCount: 1 << 30)
    static let machine = VirtualMachine(
        definition: definition, extents: ["root": extent], moreExtents: ["root": [extent]],
        detached: [VMDisk(name: "old", byteCount: 1 << 20)],
        firmwareVariables: extent, ownershipSlot: OwnershipSlot(disk: disk, index: 3))
    static let vmStatus = VMStatus(
        machine: machine, state: .running, owner: n1, epoch: 7, processID: 4_711, note: "Restarted after its QEMU ended.",
        policy: policy, planned: definition)
    static let policy = MachinePolicy(
        startsByItself: false, priority: .high, possibleOwners: [n1, n2], preferredOwners: [n1], apart: "web", together: "shop",
        failureLimit: .init(count: 3, hours: 6), failback: .always)
    static let fenceDevice = FenceDevice(agent: "fence_ipmilan", options: ["ip": "192.0.2.7"], password: Secret("topsecret"))
    static let fencing = FencingReport(
        order: [.agent, .reservations],
        nodes: [
            .init(name: n1, agent: nil, options: [:], hasPassword: false, watchdogSeconds: 15),
            .init(name: n2, agent: "fence_ipmilan", options: ["ip": "192.0.2.7"], hasPassword: true),
        ])
    static let fenceAnswers = [
        FenceDeviceAnswer(node: n1, isOn: true, problem: nil), FenceDeviceAnswer(node: n2, isOn: nil, problem: "It does not answer."),
    ]
    static let receiver = NotificationReceiver(
        name: ReceiverName(unchecked: "ops"), leastSeverity: .error,
        channel: .webhook(Webhook(url: "https://example.com/apus", secret: Secret("topsecret"))))
    static let mailReceiver = NotificationReceiver(
        name: ReceiverName(unchecked: "admins"),
        channel: .mail(
            MailSettings(
                server: "mail.example.com", sender: "apus@example.com", recipients: ["anna@example.com"], user: "apus",
                password: Secret("topsecret"))))
    static let receivers = [
        ReceiverStatus(ReceiverRecord(receiver: mailReceiver, sentUpTo: 41)),
        ReceiverStatus(ReceiverRecord(receiver: receiver, sentUpTo: 42, problem: "It answered 500.")),
    ]
    static let receiverAnswers = [
        ReceiverAnswer(node: n1, answer: "204 No Content", problem: nil),
        ReceiverAnswer(node: n2, answer: nil, problem: "It does not take the connection in time."),
    ]
    static let updateStatus = ClusterUpdateStatus(nodes: [n2], isUnderWay: false, problem: "n1 does not come back.", lastEvent: 7)
    static let outlook = UpgradeOutlook(
        from: 12, to: 13, rooms: [UpgradeRoom(path: "/boot", freeBytes: 1 << 28, neededBytes: 1 << 27)], lost: ["raid"], foreign: ["note"],
        changed: ["/etc/nftables.conf"])
    static let hostUpdate = HostUpdate(
        update: id, phase: .failed, problem: "E: There is no room.", needsRestart: true, outlook: outlook, failedServices: ["ssh.service"])
    static let maintenance: [any Described] =
        [
            updateStatus, UpdateClusterRequest(packages: "/srv/apus", release: "trixie", nodes: [n2]), UpdateClusterRequest(packages: nil),
            hostUpdate, HostUpdate(update: nil, phase: .current), outlook, outlook.rooms[0],
            HostWork(update: id, action: .install, packages: "/srv/apus", release: "trixie"),
        ] + cases(of: HostUpdate.Phase.self) + cases(of: HostWork.Action.self)
    static let balanceMove = BalanceMove(machine: web, from: n1, to: n2, reason: "n1 is full.")
    static let facts = NodeFacts(
        node: n1, apusVersion: "0.1.0", qemuVersion: "7.2.9", acceleration: .kvm, accelerationEvidence: "A guest ran.",
        machineTypes: ["pc-q35-7.2"],
        cpuModels: ["Nehalem"], memoryTotalMiB: 65_536, memoryAvailableMiB: 30_000, bridges: ["br0"], disks: [disk], machinesRunning: 4,
        acceptsPostCopy: true, bridgeDelays: ["br0": 30])
    static let nodeStatuses = [
        NodeStatus(name: n1, address: "10.71.0.1", facts: facts, problem: nil, isCoordinator: true, state: .paused),
        NodeStatus(name: n2, address: "10.71.0.2", facts: nil, problem: "No answer within 2 s.", isCoordinator: false),
    ]
    static let upload = FileUpload(id: id, path: "/var/lib/apus/uploads/1/debian.iso", byteCount: 3, receivedByteCount: 3)
    static let history = LoadHistory(
        beginsAt: moment, stepSeconds: 300, curves: [.init(figure: .cpu, values: [0.25, LoadHistory.Curve.unknown, 0.5])])
    static let capacity = CapacityWarning(volume: "csv1", fullAt: moment)
    static let evidence = HostEvidence(node: n1, parts: [.init(name: "host", text: "Linux n1\n")])
    static let load = NodeLoad(
        node: n1, cpu: 0.375, memoryBytes: 64 << 30, memoryUsedBytes: 20 << 30, history: [0.25, 0.5],
        machines: [
            MachineLoad(
                name: web, cpu: 0.5, readBytesPerSecond: 4_096, writeBytesPerSecond: 8_192, receivedBytesPerSecond: 1_500,
                sentBytesPerSecond: 60)
        ])
    static let metrics = MetricsPage(text: "# TYPE apus_cluster_open gauge\napus_cluster_open{node=\"n1\"} 1\n")
    static let diskStatus = SharedDiskStatus(
        id: disk, lun: 1, vendor: "IET", product: "VIRTUAL-DISK", serial: "beaf11", byteCount: 10 << 30, blockByteCount: 512,
        content: .clusterSharedVolume(id: id, label: "csv1"), freeByteCount: 9 << 30,
        extents: [NamedExtent(name: "web/root", extent: extent)])
    static let order = MigrationOrder(
        vm: web, destination: n2, kind: .live, maxBlackoutMilliseconds: 250, bandwidthBitsPerSecond: 1_000_000_000, autoConverge: false,
        postCopy: true)
    static let progress = MigrationProgress(
        phase: .transferring, pass: 2, totalBytes: 1 << 30, transferredBytes: 1 << 29, remainingBytes: 1 << 28,
        bytesPerSecond: 100 << 20, dirtyBytesPerSecond: 20 << 20, predictedBlackoutMilliseconds: 120.5, throttlePercent: 20,
        elapsedMilliseconds: 1_234.5, note: "The guest is slowed down.")
    static let record = MigrationRecord(
        id: id, order: order, source: n1, outcome: .completed, owner: n2, isRunning: true,
        startedAt: Date(timeIntervalSince1970: 1_800_000_000.125), totalMilliseconds: 2_345.5, blackoutMilliseconds: 41.5,
        visibleGapMilliseconds: 52.25, transferredBytes: 600 << 20, passes: 3, forwardedFrames: 12, message: "web runs on n2.")
    static let migration = MigrationStatus(id: id, order: order, source: n1, progress: progress)
    static let endedMigration = MigrationStatus(id: id, order: order, source: n1, progress: progress, record: record)
    static let cancelledMigration = MigrationStatus(
        id: id, order: order, source: n1, progress: progress,
        record: MigrationRecord(
            id: id, order: order, source: n1, outcome: .cancelled, owner: n1, isRunning: true,
            startedAt: Date(timeIntervalSince1970: 1_800_000_000), totalMilliseconds: 800,
            message: "The migration was cancelled; web runs on n1."))
    static let plan = MigrationPlan(
        order: order, source: n1, refusals: ["n2 has no bridge br0."], memoryBytes: 1 << 29, dirtyBytesPerSecond: 1 << 20,
        linkBytesPerSecond: 1 << 30, predictedTotalMilliseconds: 900, predictedBlackoutMilliseconds: 40, predictedPasses: 2,
        willConverge: true, summary: "About 0.9 s in 2 passes.")

    static let createRequest = CreateMachineRequest(definition: definition, volume: "csv1", image: "/srv/debian.raw")
    static let volume = VolumeRequest(volume: "csv1")
    static let rbdImage = RBDImage(monitors: ["192.0.2.1"], pool: "apus", image: "ceph1", user: "apus", key: Secret("a2V5"))
    static let backendMessages: [any Described] =
        encryptionMessages + [
            AddNFSVolumeRequest(share: ShareName(unchecked: "nas"), label: "nfs1", byteCount: 1 << 40, file: "data.img"),
            AddLocalVolumeRequest(path: "/srv/data.img", label: "data", byteCount: 1 << 30),
            AddCephVolumeRequest(image: rbdImage, label: "ceph1", byteCount: 1 << 40),
            GrowVolumeRequest(volume: "ceph1", byteCount: 2 << 40),
            TakeOverVolumeRequest(volume: "csv1", from: "office", label: "copy1"),
            UpdateCephVolumeRequest(volume: "ceph1", monitors: ["mon1"], user: "apus", key: rbdImage.key), BackendSummary(.rbd(rbdImage)),
            VolumeStepRequest(step: .probe(disk: disk, image: rbdImage), index: 7),
            VolumeStepRequest(step: .syncBackend(disk: disk), index: 7),
        ]
    static let keyStatus = EncryptionKeyStatus(
        id: EncryptionKeyID(rawValue: "0123456789abcdef"), addedAt: Date(timeIntervalSince1970: 1_800_000_000), isCurrent: true, vms: [web])
    static let encryptionMessages: [any Described] = [
        AddEncryptionKeyRequest(key: Secret(String(repeating: "5a", count: 32)), isCurrent: true), keyStatus,
        EncryptionStatus(keys: [keyStatus], requiredVolumes: ["csv1"]), VolumeEncryptionRequest(volume: "csv1", isRequired: true),
        EncryptVMRequest(isEncrypted: true),
    ]
    static let drainVolume = DrainVolumeRequest(volume: "csv1", destination: "csv2")
    static let volumeStep = VolumeStepRequest(step: .rescan(disk: disk, byteCount: 1 << 40), index: 7)
    static let initializeRequest = InitializeDiskRequest(disk: disk, label: "csv1", force: true)
    static let allocation = AllocationRequest(definition: definition, volume: "csv1", owner: n1)
    static let offer = IncomingOffer(
        migration: id, machine: machine, source: n1, epoch: 7, acceleration: .kvm, qemuVersion: "7.2.9",
        postCopy: false, layout: 2, generationID: id)
    static let ready = IncomingReady(address: "10.72.0.2", port: 49_152)
    static let frame = CapturedFrame(interface: "lan", bytes: Data((0..<70).map { UInt8($0) }))
    static let resume = ResumeRequest(migration: id, epoch: 8, frames: [frame, frame])
    static let resumed = ResumeReply(resumeMilliseconds: 3.25, returnedEpoch: 9)
    static let delivery = FrameDelivery(migration: id, frames: [frame])
    static let delivered = FrameReply(firstFrameMilliseconds: 1.5)
    static let incoming = IncomingState(phase: .receiving, note: "Half of it is here.")
    static let check = IncomingCheck(refusals: ["n2 has no file /boot/vmlinuz."])
    static let fenceOrder = FenceOrder(node: NodeID(rawValue: 2)!, isUp: true, loss: 12, disks: [disk])
    static let fenceReply = FenceReply(proof: "It is not registered at csv1.")
    static let linkTest = LinkTestReady(address: "10.72.0.2", port: 49_153)
    static let error = APIError(.refused, "web already runs on n2.", node: n1)

    static let plans = [
        DestinationPlan(node: n2, plan: plan, refusal: nil), DestinationPlan(node: n1, plan: nil, refusal: "web is there."),
    ]
    static let task = ClusterTask(
        id: id, kind: .migration, subject: "web", node: n2, title: "Moving web to n2", step: "Memory is sent", fraction: 0.5,
        startedAt: moment, endedAt: moment, outcome: .failed, problem: "n2 does not answer.", requestedBy: "anna", canCancel: false)
    static let anna = UserName(unchecked: "anna")
    static let user = UserStatus(
        name: anna, role: .operator, signsInWithHost: false,
        tokens: [.init(label: TokenLabel(unchecked: "grafana"), role: .reader, expires: moment)],
        tags: [MachineTag(unchecked: "shop")], hasSecondFactor: true, needsSecondFactor: true)
    static let provider = SignOnProvider(
        issuer: "https://login.example.org", client: "apus", secret: Secret("topsecret"),
        groups: [.init(name: "shop", role: .operator, tags: [MachineTag(unchecked: "shop")])])
    static let directorySettings = {
        var settings = DirectorySettings(
            schema: .ldap, servers: ["ldaps://ldap.example.org"], baseDN: "dc=example,dc=org", bindDN: "cn=apus,dc=example,dc=org",
            bindPassword: Secret("topsecret"), groups: [.init(name: "lab", role: .operator, tags: [MachineTag(unchecked: "directory")])])
        (settings.caCertificates, settings.userAttribute, settings.userFilter) = ("PEM", "uid", "(objectClass=person)")
        (settings.requiresSecondFactor, settings.checkIntervalSeconds, settings.gracePeriodSeconds) = (true, 30, 300)
        return settings
    }()
    private static let directoryUser = {
        var status = user
        (status.signsInWithDirectory, status.accessProblem) = (true, DirectoryDenial.disabled.explanation)
        return status
    }()
    private static let directory: [any Described] = [
        SignInWays(provider: nil, hasDirectory: true), directoryUser,
        DirectoryReport(settings: directorySettings, node: n1, lastCheck: moment, problems: [.init(node: n2, message: "No response.")]),
        DirectoryRequest(settings: directorySettings, force: true), DirectoryTestRequest(settings: directorySettings, user: "anna"),
        DirectoryTestReport(
            node: n1, servers: [.init(name: "ldaps://ldap.example.org", problem: "No response.")],
            groups: [.init(name: "lab", dn: "cn=lab")],
            user: .init(
                dn: "uid=anna", groups: directorySettings.groups, rights: .init(role: .reader, tags: user.tags), explanation: "Why.")),
    ]
    static let secondFactor = SecondFactorRequest(key: Secret("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"), code: "123456")
    static let recoveryWords = RecoveryWords(words: ["abcd-efgh-ijkl-mnop"])
    static let userRequest = UserRequest(
        role: .operator, password: Secret("correct horse"), signsInWithHost: false, tags: [MachineTag(unchecked: "shop")],
        needsSecondFactor: true)
    static let tokenRequest = AccessTokenRequest(label: TokenLabel(unchecked: "grafana"), role: .reader, lifetimeDays: 90)
    static let tokenOfUser = AccessTokenReply(token: Secret("apus_00"), authority: "PEM", expires: moment)
    static let door = ConsoleDoor(node: n1, url: "https://10.71.0.1:7061/", authority: "-----BEGIN CERTIFICATE-----")
    static let session = ConsoleSession(
        user: anna, role: .operator, cluster: prod, node: n1, token: "t", expires: moment, seesSomeMachines: true,
        hasSecondFactor: true, lacksSecondFactor: true)
    static let changes = ClusterChanges(
        cluster: report, nodes: nodeStatuses, machines: [vmStatus], disks: [diskStatus], tasks: [task], load: [load], events: events,
        gone: .init(machines: [web], disks: [disk], tasks: [id]))

    static let moment = Date(timeIntervalSince1970: 1_800_000_000)
    static let membership = Membership(node: n1, state: .member, cluster: "prod", clusterID: id, note: "It runs.")
    static let tokenReply = TokenReply(token: "apus1abc", node: n1, address: "10.71.0.1", port: 7_060, expires: moment)
    /// What the history says when root took the backup.
    static let backupNote = NoteEventRequest(
        sentence: "A backup of the cluster configuration, including its secrets, was downloaded by root on the node.",
        severity: .information)
    static let keyNote = NoteEventRequest(sentence: "The backup key was retrieved by root on the node.", severity: .information)
    static let prod = ClusterName(unchecked: "prod")
    static let corosyncFiles = CorosyncFilesReply(configuration: "totem {}", key: Data([1, 2, 3]))
    static let change = ClusterChange(
        id: id, kind: .createCluster, subject: "prod", steps: [.init(at: moment, text: "n1: answers at 10.71.0.1")])
    static let endedChange = ClusterChange(
        id: id, kind: .createCluster, subject: "prod", steps: change.steps + [.init(at: moment, text: "n2: up")], outcome: .done,
        message: "Cluster prod runs with n1, n2.")
    static let createCluster = CreateClusterRequest(
        name: prod, nodes: [n1, n2], tokens: ["apus1abc"], witness: .disk(disk), force: true,
        validation: PriorValidation(run: id), restore: restoreCluster)
    static let restoreCluster = RestoreClusterRequest(backup: "{}", formerNodesAreOff: true, start: true)
    static let clusterBackup: ClusterBackupFile = {
        var state = ClusterState()
        state.identity = ClusterIdentity(id: id, name: prod, createdAt: WallTime(moment))
        state.machines = [web: ClusterMachine(machine: machine, owner: NodeID(rawValue: 1)!, epoch: 7, desired: .running, policy: policy)]
        state.receivers = [receiver.name: ReceiverRecord(receiver: receiver, sentUpTo: 42)]
        return try! ClusterBackupFile(ClusterBackup(of: state)!, madeAt: moment, apusVersion: "1.0")
    }()
    static let addresses = NodeAddresses(rings: ["10.71.0.1", "10.74.0.1"], migration: "10.73.0.1")
    static let joinOffer = JoinOffer(
        session: Data([1, 2, 3]), node: n1, addresses: addresses, apiPort: 7_060, corosyncVersion: "3.1.7", now: moment, facts: facts,
        disks: [diskStatus], diskProblem: "The SAN does not answer.")
    static let files = MembershipBundle.CertificateFiles(authority: "A", certificate: "C", key: "K")
    static let bundle = NodeID(rawValue: 1).map {
        MembershipBundle(
            clusterID: id, cluster: prod, node: n1, nodeID: $0,
            nodes: [NodeAddress(name: n1, cluster: "10.71.0.1", migration: "10.73.0.1")],
            api: files, stream: files, corosyncKey: Data([9]), corosyncConfiguration: "totem {}", image: Data("{}".utf8))
    }
    static let joinState = JoinState(phase: .starting, note: "Corosync runs.")
    static let report = ClusterStatusReport(
        cluster: "prod", node: n1, isOpen: true, configuration: "It is open.", leader: n1, model: .nodeAndDiskMajority,
        isModelAutomatic: true, isDynamic: true, secondsUntilStop: 60, votesPresent: 3, votesNeeded: 2, votesTotal: 3,
        tolerance: "One more node may fail.",
        warnings: ["Quorum was forced."],
        nodes: NodeID(rawValue: 1).map {
            [.init(name: n1, id: $0, state: .up, votes: 1, isPresent: true, isCoordinator: true, machines: 4)]
        } ?? [], witness: .init(description: "witness disk", condition: .present, votes: 1, holder: n1, problem: "It is slow."), index: 42)
    static let events = [
        ClusterEvent(
            id: 7, time: WallTime(milliseconds: 1_800_000_000_000), node: NodeID(rawValue: 1), machine: web, user: "anna", kind: .nodeLost,
            severity: .error,
            cause: "It is not in the ring.", sentence: "n1 is lost.")
    ]
    static let validationOffer = ValidationOffer(
        node: n1, nodes: [n1, n2], cluster: prod, tests: [InventoryCatalogue.kernel.id], disks: [diskStatus],
        diskProblem: "The SAN does not answer.")
    static let validationRun = ValidationRun(
        id: id, apusVersion: "0.1.0", began: WallTime(milliseconds: 1_800_000_000_000), milliseconds: 4_711,
        subject: ValidationSubject(nodes: [n1, n2]), nodes: [ValidatedNode(name: n1, address: "10.71.0.1")], disks: [],
        options: ValidationOptions(), results: [testResult])
    private static let testResult = TestResult(
        InventoryCatalogue.kernel, TestOutcome([ValidationFinding(.warning, .node(n2), reason: "n2 runs 6.1, n1 runs 6.2.")]),
        milliseconds: 12)
    static let validation: ValidationStatus = {
        var progress = TestProgress(InventoryCatalogue.kernel, steps: 1)
        progress.end(with: testResult)
        var status = ValidationStatus(id: id, phase: .ended, nodes: [n1, n2], tests: [progress])
        status.cleanedUp = ["n1: closed the UDP listener on 10.71.0.1 port 5405."]
        status.verdict = .warning
        status.sentence = "Suitable, with 1 warning"
        status.reservation = "89 tests not chosen."
        status.problem = "The report could not be kept."
        status.report = "/var/lib/apus/reports/validation-1.html"
        return status
    }()
    static let keptReports: [KeptReport] = {
        var older = validationRun
        older.subject.cluster = prod
        return [KeptReport(validationRun, byteCount: 4_711), KeptReport(older, byteCount: 1)]
    }()
    static let probeRequest = ProbeRequest(run: id, probe: "inventory", question: .object(["shares": .list([])]))
    static let probeReply = ProbeReply(evidence: .object(["node": "n1"]))
    private static let validations: [any Described] = [
        keptReports, keptReports[1], ReportNotice(node: n2), validationOffer, validation, validationRun, probeRequest, probeReply,
        StartValidationRequest(
            nodes: [n1], tokens: ["apus1abc"], tests: ["all"], skip: ["cluster"], disks: [disk], allEmptyDisks: true, shares: ["/mnt"]),
        FreeProbeRequest(secret: Data([7]), request: probeRequest),
    ]
    static let note = NoteEventRequest(sentence: "Switch 2 is replaced", severity: .warning)
    private static let status: [any Described] = [
        report, events, events[0], SetQuorumRequest(model: .diskOnly, isModelAutomatic: false, isDynamic: false, secondsUntilStop: 5),
        SetMemoryRequest(percent: 150), SetRetentionRequest(seconds: 86_400), ForceQuorumRequest(reason: "n2 burnt down"),
        SetWitnessRequest(witness: .share("/srv/witness"), force: true), corosyncFiles, note,
        EventQuery(limit: 100), DefinitionPreview(changes: ["vcpus: 2 (was 1)"], needsRestart: true),
    ]
    private static let hostSetup = {
        var status = HostSetupStatus(certificateFingerprint: "AB:CD", volumePath: "/srv/vms")
        (status.consoleURL, status.initiator, status.loginProblem) = ("https://192.0.2.1:7061/", "iqn.host", "No initiator.")
        (status.volumeByteCount, status.volumeProblem) = (1 << 30, "No space.")
        return status
    }()
    private static let forming: [any Described] =
        [
            membership, tokenReply, TokenRequest(), change, endedChange, createCluster, restoreCluster, clusterBackup,
            AddNodeRequest(token: "apus1abc", validation: .skipped, witness: .auto), hostSetup,
            SingleServerRequest(cluster: prod, path: "/srv/vms", label: "local", byteCount: 1 << 30),
            TargetDiscoveryRequest(portal: "192.0.2.9"), DiscoveredTargets(targets: ["iqn.test"]), TargetLogin(keptCredentials: true),
            TargetLoginRequest(portal: "192.0.2.9", target: "iqn.test", user: "apus", secret: Secret("test-secret-123456")),
            ForceRequest(force: true), PauseNodeRequest(drain: true), ResumeNodeRequest(failback: true),
            DestroyClusterRequest(name: prod, localOnly: true, force: true),
            JoinPreparation(secret: Data([7]), founder: n1, cluster: prod), joinOffer, JoinOrder(session: Data([1])), joinState,
            MemberOrder(action: .leave, clusterID: id, force: true), WitnessChoice.auto, WitnessChoice.none,
            WitnessChoice.share("/mnt/witness"),
        ] + backendMessages + (bundle.map { [$0, MembershipDelivery(session: Data([1]), bundle: $0)] } ?? []) as [any Described]

    /// A value for every place in the table that takes or gives one, and every case of the enums that have them.
    static let all: [any Described] =
        values + pairing + apply + replication + rehearsals + directory + [
            VMStatus(machine: machine, state: .stopped, owner: nil, epoch: 0), FrameReply(firstFrameMilliseconds: nil),
            CreateMachineRequest(definition: definition), Firmware.bios, Firmware.uefi, VMSettings.table,
            SiteFailoverRequest(vms: VMSelection(names: [siteFailover.vm]), point: "1f", force: true),
            SiteFailoverStep(.failBack, vm: UUID()),
            siteFailover, [siteFailover], [SiteFailoverPlan(siteFailover, site: "hq", primary: .unreachable)],
            SiteClearance(sites: [UUID()], vms: [UUID()]),
            QEMUReplacement(
                vm: VMName(unchecked: "web1"), previousVersion: "7.2.21", version: "7.2.22", isMemoryHandedOver: true, pauseMilliseconds: 9,
                totalMilliseconds: 400),
            RestartMachineRequest(force: true), ConvertDisksRequest(isThin: true, disks: ["root"]),
            Firmware.kernel(path: "/k", initrd: nil, commandLine: ""), DiskContent.empty, DiskContent.foreign("ext4 file system"),
            DiskContent.damaged("both headers are unreadable"),
        ] + cases(of: VMRunState.self) + cases(of: MigrationPhase.self) + cases(of: MigrationOutcome.self) + cases(of: MigrationKind.self)
        + cases(of: Acceleration.self) + cases(of: CrashPolicy.self) + cases(of: MachinePolicy.Priority.self)
        + cases(of: APIError.Code.self) + incomingPhases + forming + status
        + validations + placement + imports + maintenance + cases(of: ValidationStatus.Phase.self) + cases(of: TestProgress.State.self)
        + cases(of: Verdict.self) + cases(of: Protection.self) + firewall + passthrough
        + cases(of: ClusterChange.Kind.self) + cases(of: ClusterChange.Outcome.self) + cases(of: Membership.State.self)
        + cases(of: JoinState.Phase.self) + cases(of: MemberOrder.Action.self) + consoles + cases(of: UserRole.self)
        + cases(of: ClusterTask.Kind.self) + cases(of: ClusterTask.Outcome.self) + cases(of: DirectorySettings.Schema.self)

    private static let consoles: [any Described] = [
        SiteMoveRequest(site: SiteName(unchecked: "dr"), node: NodeName(unchecked: "n2"), restart: true),
        plans, PlanMigrationsRequest(kind: .live), task, [task], TaskReport(task: task), user, [user], userRequest, UserRequest(),
        tokenRequest, tokenOfUser, door,
        [door], session, SignInRequest(user: "anna", password: Secret("p"), code: "123456"), secondFactor, recoveryWords,
        SignOnReport(provider: provider), SignOnRequest(provider: provider), SignInWays(provider: "login.example.org"),
        OwnSecondFactorRequest(password: Secret("p"), present: "654321", key: secondFactor.key, code: "123456"), changes, ClusterChanges(),
        [SessionPass(node: n1, pass: Secret("p"))], ContinueSessionRequest(pass: Secret("p")),
        ChangePasswordRequest(password: Secret("p"), new: Secret("q")), evidence, [evidence], upload, history, [capacity],
        CapacityWarning(volume: nil, fullAt: moment), StartOutlook(warning: nil), StartOutlook(warning: "No node can start this VM."),
        GuestPasswordRequest(password: Secret("p")), GuestPasswordHash(passwordHash: "$6$new$hash"),
        UploadRequest(fileName: "debian.iso", byteCount: 3, changedAt: moment), BinaryContent(Data([1, 2, 3])),
    ]

    private static let values: [any Described] =
        [
            definition, vmStatus, [vmStatus], policy, MachinePolicy(), balanceMove, [balanceMove], fencing,
            FencingOrderRequest(order: [.agent]), FenceDeviceRequest(device: fenceDevice), FenceDeviceRequest(device: nil),
            FenceAgentFacts(options: ["ip"]), fenceAnswers, fenceAnswers[0], facts, load, [load], metrics, nodeStatuses, diskStatus,
            receivers, SetReceiverRequest(receiver: receiver, keepsSecret: true), SetReceiverRequest(receiver: mailReceiver),
            receiverAnswers,
            receiverAnswers[0],
            [diskStatus], order, migration, endedMigration,
            [endedMigration], plan, createRequest, initializeRequest, volume, drainVolume, volumeStep, StopMachineRequest(force: true),
            allocation, machine, offer, ready, BitmapDelivery(migration: id, disk: "root", offset: 0, bytes: Data([1]), isLast: true),
            ConnectionLists([ConnectionList(vm: id, epoch: 2, process: "n1 7 9", sequence: 3, adapters: ["lan": Data([16, 1])])]),
            StandbyOffer(generation: 12, incoming: offer),
            resume, resumed, delivery, delivered, DiscardRequest(reason: "cancelled"), incoming,
            PeerLeaseRequest(node: fenceOrder.node, votesVersion: 3),
            linkTest, fenceOrder, fenceReply, check, error, changeRequest, deletedMachine, [deletedMachine], restoreRequest, backup,
            backupRequest,
            [backupPlan], setBackupPlan, BackupKey(key: Secret("fir-tree")), [keptBackup], restoreBackup, restoreFiles, restoredFiles,
            impactRequest, impact, loss,
            ConfirmBackupKeyRequest(key: Secret("fir-tree")),
            AuditQuery(text: "anna", limit: 50), AuditReport(records: [auditRecord], warnings: []),
            BackUpNowRequest(), InPlaceRestoreRequest(id: "17bd3c92"), PrepareDownloadRequest(machine: web, paths: ["/etc"]),
            download, [download], ListBackupFilesRequest(machine: web, path: "/etc"), backupListing,
            planPreview, backupSelection, keptBackup, repository, [repository], repositoryAccess, repositoryProbe, removeRepository,
            checkRepository, recoverCluster,
            verifyBackup, verification, [network], network.network, hostNetworkRequest, hostNetwork,
            [share], ShareRequest(share: share.share, password: Secret("pw"), replaces: true), NodeShares(mounts: share.nodes), devices,
            [devices],
            moveDisksRequest, snapshot,
            [snapshot], SnapshotEstimate(pause: .seconds(8), of: VMName(unchecked: "till")),
            snapshotRequest, image, [image],
            addImageRequest, DeployRequest(vms: [DeployedVM(name: web)]),
            roomGrant,
        ] + roomOrders

    private static func cases<T: CaseIterable & Described>(of type: T.Type) -> [any Described] { T.allCases.map { $0 } }
    private static let incomingPhases: [any Described] = [
        IncomingState.Phase.waiting, IncomingState.Phase.receiving, IncomingState.Phase.received, IncomingState.Phase.running,
        IncomingState.Phase.failed, IncomingState.Phase.unknown,
    ]
}
