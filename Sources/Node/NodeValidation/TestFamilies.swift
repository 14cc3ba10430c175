import ClusterAPI
import ClusterModel
import Validation

/// Tests that look at the same thing: how each is carried out, what nodes are asked for it, and what their answers mean. In one file.
protocol TestFamily: SendableMetatype {
    static var tests: [NodeTest] { get }
    static var questions: [any ProbeQuestion.Type] { get }
}

extension TestFamily {
    static var questions: [any ProbeQuestion.Type] { [] }
}

/// Finds tests and questions by their names.
enum TestFamilies {
    private static let all: [any TestFamily.Type] = [
        HardwareTests.self, SoftwareTests.self, DeviceTests.self,
        AddressTests.self, LinkTests.self, NameTests.self, DuplicateTests.self, PacketTests.self, FirewallTests.self, ThroughputTests.self,
        ClockTests.self, MovedAddressTests.self, VLANTests.self, VMFirewallChecks.self,
        DiskListTests.self, RoomTests.self, HostUseTests.self, DiskIdentityTests.self, DiskSpeedTests.self, CoherenceTests.self,
        FlushTests.self, ShareTests.self,
        ReservationTests.self, PersistenceTests.self, DefenceTests.self, ContestTests.self, RegistrationLimitTests.self,
        FencedWriteTests.self, CephChecks.self, NFSChecks.self, EncryptionChecks.self,
        PlatformTests.self, KernelTests.self, ServiceTests.self, AccessTests.self, DynamicMemoryChecks.self,
        HypervisorTests.self, GuestTests.self,
        MemberTests.self, HeartbeatTests.self, MachineTests.self,
    ]

    static let tests = Dictionary(uniqueKeysWithValues: all.flatMap { $0.tests }.map { ($0.id, $0) })

    /// Besides those of single families: what begins and ends each run, and lends a disk to a test.
    private static let common: [any ProbeQuestion.Type] = [
        InventoryQuestion.self, FinishQuestion.self, ScratchQuestion.self, ScratchReturnQuestion.self,
    ]
    static let questions = Dictionary(uniqueKeysWithValues: (common + all.flatMap { $0.questions }).map { ($0.name, $0) })

    static func answer(_ request: ProbeRequest, _ context: ProbeContext) async throws -> ProbeReply {
        guard let question = questions[request.probe] else {
            throw APIError(
                .invalid,
                """
                \(context.node) runs Apus \(ApusVersion.current), which does not support the probe "\(request.probe)". Run the same \
                version on all nodes.
                """,
                node: context.node)
        }
        return ProbeReply(evidence: try await question.answer(request.question, context))
    }
}

extension ProbeQuestion {
    fileprivate static func answer(_ json: JSONValue, _ context: ProbeContext) async throws -> JSONValue {
        let question: Self
        do { question = try json.decoded(as: Self.self) } catch let error as DecodingError {
            throw APIError(.invalid, "The request for the probe \"\(name)\" is invalid: \(error.sentence).", node: context.node)
        }
        return try JSONValue(encoding: try await question.answer(context))
    }
}
