import Foundation
import ReservationRules
import Testing

@Suite struct ReservationTableTests {
    /// Clients a and b have the keys 1 and 2, and a holds the reservation.
    private let table: ReservationTable

    init() throws {
        table = try ReservationTable().applying(.register(1, replacing: 0), from: "a").applying(.register(2, replacing: nil), from: "b")
            .applying(.reserve(key: 1), from: "a")
    }

    @Test func storedFormatOpens() throws {
        let json = #"{"generation":2,"holder":"a","revoked":[],"writers":[{"address":"a","key":1},{"address":"b","key":2}]}   "#
        #expect(try JSONDecoder().decode(ReservationTable.self, from: Data(json.utf8)) == table)
    }

    @Test(arguments: [
        ReservationTable.Change.join, .register(3, replacing: 1), .reserve(key: 1), .release(key: 1), .clear(key: 1),
        .preempt(victim: 2, key: 1),
    ])
    func unregisteredClientConflicts(change: ReservationTable.Change) {
        #expect(throws: ReservationTable.Conflict.self) { try table.applying(change, from: "c") }
    }

    @Test func preemptedClientCannotReturnOrFence() throws {
        let next = try table.applying(.preempt(victim: 1, key: 2), from: "b")
        #expect(next.keys == [2] && next.holder == "b" && next.revoked == ["a"])
        #expect(throws: ReservationTable.Conflict.self) { try next.applying(.preempt(victim: 2, key: 1), from: "a") }
        #expect(throws: ReservationTable.Conflict.self) { try next.applying(.register(1, replacing: nil), from: "a") }
        #expect(try next.applying(.replace(previous: "a"), from: "c") == next)
    }

    @Test func replacementInheritsRegistration() throws {
        let next = try table.applying(.replace(previous: "a"), from: "c")
        #expect(next.key(of: "c") == 1 && next.holder == "c" && next.revoked == ["a"])
    }

    @Test func restartedProcessPreemptsItsOwnKey() throws {
        let next = try table.applying(.register(1, replacing: nil), from: "c").applying(.preempt(victim: 1, key: 1), from: "c")
        #expect(next.key(of: "c") == 1 && next.holder == "c" && next.revoked == ["a"])
    }

    @Test func reservationRevokesUnregisteredWriters() throws {
        let next = try table.applying(.clear(key: 2), from: "b").applying(.join, from: "c")
            .applying(.register(1, replacing: 0), from: "a").applying(.reserve(key: 1), from: "a")
        #expect(next.revoked == ["b", "c"])
        #expect(try next.applying(.retire(["b"]), from: "a").revoked == ["c"])
    }
}
