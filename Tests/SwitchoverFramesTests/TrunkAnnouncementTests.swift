import Foundation
import Testing

@testable import SwitchoverFrames

@Suite("The announcement of a trunk adapter on a real tap", .timeLimit(.minutes(1)))
struct TrunkAnnouncementTests {
    @Test("The bridge receives one frame for each VLAN, and learns the guest's new port") func announces() async throws {
        try await TapLab.with { lab in
            let (old, new) = (try lab.tap("source"), try lab.tap("destination"))
            try old.send(frame(to: peer, from: guest))
            let (recorder, injector) = (try await lab.recorder(), try lab.injector())
            try injector.arm()
            let cut = currentMicroseconds()

            try TrunkAnnouncement(mac: guest, vlans: [30, 4_094]).send(from: "destination", openIn: getpid())

            let flooded = old.takeAll().map { Array($0.dropFirst(EthernetFrame.headerLength).prefix(18)) }
            let types: [[UInt8]] = [[0x80, 0x35, 0, 1, 8, 0], [0x81, 0, 0, 30, 0x80, 0x35], [0x81, 0, 0x0f, 0xfe, 0x80, 0x35]]
            #expect(flooded == types.map { broadcast + guest + $0 })
            #expect(recorder.hasSeenAnnouncement(since: cut))
            #expect(injector.firstFrameFromGuest(after: cut) == nil)
            try lab.outside().send(frame(to: guest, number: 1))
            #expect(new.takeNumbers() == [1])
            #expect(old.takeNumbers().isEmpty)
        }
    }

    @Test("A tap that the process does not have open is an error") func notOpen() {
        #expect(throws: FrameError.self) { try TrunkAnnouncement(mac: guest, vlans: [30]).send(from: "not-open", openIn: getpid()) }
    }
}
