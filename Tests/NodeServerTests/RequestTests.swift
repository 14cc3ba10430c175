import ClusterAPI
import ClusterModel
import Foundation
import Testing

@Suite("What programs may say", .timeLimit(.minutes(1)))
struct RequestTests {
    @Test("What is described is no mistake", arguments: Samples.all)
    func describedSamples(sample: any Described) throws {
        let value = try JSONSerialization.jsonObject(with: APICoding.encoder.encode(sample), options: .fragmentsAllowed)
        #expect(type(of: sample).schema.mistake(in: value) == nil)
    }

    @Test(
        "What is not described is named with its place, and with what there is",
        arguments: [
            (
                "\"definition\": {\"disks\": [{\"size\": 1}]}",
                "definition.disks[0].size is unknown (valid fields: bus, byteCount, bytesPerSecondLimit, iopsLimit, isThin, name, port)"
            ),
            ("\"definition\": {\"firmware\": {\"efi\": {}}}", "definition.firmware.efi is unknown (valid fields: bios, kernel, uefi)"),
            ("\"definition\": {\"firmware\": {\"bios\": {\"x\": 1}}}", "definition.firmware.bios.x is unknown (valid fields: none)"),
            ("\"definition\": {\"onCrash\": \"wait\"}", "definition.onCrash: \"wait\" is unknown (valid values: restart, stop)"),
            ("\"definition\": {\"id\": \"7\"}", "definition.id: \"7\" is not a valid UUID"),
        ])
    func mistakes(member: String, sentence: String) throws {
        let value = try JSONSerialization.jsonObject(with: Data("{\(member)}".utf8))
        #expect(CreateMachineRequest.schema.mistake(in: value) == sentence)
    }

    @Test("Programs at the socket may say more than is described, as they always could")
    func beyondDescription() async throws {
        try await RunningServer.with { server in
            let request = RawHTTP.post("/v1/cluster/events", #"{"sentence": "x", "mood": "good"}"#)
            let reply = try await RawHTTP.exchange(server.socketPath, request)
            #expect(reply.hasPrefix("HTTP/1.1 20"), "\(reply)")
        }
    }

    @Test("HEAD is answered as GET, without a body", arguments: [("/v1/nodes", 200), ("/v1/machines/-web", 400), ("/nothing", 404)])
    func head(path: String, status: Int) async throws {
        try await RunningServer.with { server in
            let reply = try await RawHTTP.exchange(server.socketPath, "HEAD \(path) HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")
            #expect(reply.hasPrefix("HTTP/1.1 \(status) ") && reply.hasSuffix("\r\n\r\n"), "\(reply)")
            let body = try await RawHTTP.exchange(server.socketPath, RawHTTP.get(path)).components(separatedBy: "\r\n\r\n")[1]
            #expect(reply.lowercased().contains("content-length: \(body.utf8.count)\r\n"), "\(reply)")
        }
    }

    @Test(
        "A witness that alone decides is not taken away",
        arguments: [
            (QuorumModel.diskOnly, WitnessStatus.Condition.present, SetQuorumRequest(isWitnessInMaintenance: true), false),
            (.diskOnly, .present, SetQuorumRequest(model: .nodeMajority, isWitnessInMaintenance: true), true),
            (.diskOnly, .present, SetQuorumRequest(isModelAutomatic: true, isWitnessInMaintenance: true), true),
            (.diskOnly, .present, SetQuorumRequest(secondsUntilStop: 60), true),
            (.nodeMajority, .maintenance, SetQuorumRequest(model: .diskOnly), false),
            (.nodeMajority, .maintenance, SetQuorumRequest(model: .diskOnly, isWitnessInMaintenance: false), true),
        ])
    func soleWitness(model: QuorumModel, condition: WitnessStatus.Condition, request: SetQuorumRequest, isPossible: Bool) {
        let settings = QuorumSettings(model: model, isModelAutomatic: false, isDynamic: true, secondsUntilStop: 60)
        #expect((request.contradiction(with: settings, condition) == nil) == isPossible)
    }
}
