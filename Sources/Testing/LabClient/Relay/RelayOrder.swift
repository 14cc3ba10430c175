import ArgumentParser

/// What a relay is told to do.
enum RelayOrder {
    /// From now on, until ``clear``.
    case fault(RelayFault)
    /// Nothing passes for so many nanoseconds, in either direction.
    case stall(UInt64)
    /// All connections break.
    case drop
    /// A LOGICAL UNIT RESET, as another initiator would send it; of all that are in use with nil.
    case reset(lun: UInt16?)
    /// No faults any more. What is kept back goes out at once.
    case clear
    case report

    static let help = """
        Fault rules:
          slow=5s    delay each command by 5 s, so that writes reach the disk late
          late=5s    execute the command immediately and respond 5 s later, out of order
          lose       execute the command and never respond
          twice=5s   respond, and repeat the response 5 s later
          refuse     reject the command as unsupported
          stall=5s   block all traffic for 5 s, including keepalives
          drop       close all connections
          reset      send a LOGICAL UNIT RESET that the initiator did not request
          clear      remove all rules and release the delayed traffic
        The first five rules stay in effect. They apply to all SCSI commands, unless you add filters:
          on=8a,2a   operation codes, or: read, write, abort, unit-reset, sign (keepalive)
          lun=2      only this logical unit (also applies to reset)
          every=10   only every tenth matching command
          first=1    at most this many commands
        Times are in s or ms. A delayed command that ABORT TASK or a reset cancels never reaches the disk.
        """

    /// - Parameter text: As ``help`` has it; nothing means ``report``.
    init(_ text: String) throws {
        var words = text.split(separator: " ").map(String.init)
        guard !words.isEmpty else {
            self = .report
            return
        }
        let parts = words.removeFirst().split(separator: "=", maxSplits: 1).map(String.init)
        let name = parts.first ?? ""
        let time = try parts.dropFirst().first.map(Self.nanoseconds)
        func needed() throws -> UInt64 {
            guard let time else { throw ValidationError("\"\(text)\" requires a time, such as \(name)=5s") }
            return time
        }
        let choice = try RelayFault.Choice(words)
        switch name {
        case "slow": self = .fault(RelayFault(.slow(try needed()), choice))
        case "late": self = .fault(RelayFault(.late(try needed()), choice))
        case "twice": self = .fault(RelayFault(.repeated(try needed()), choice))
        case "lose": self = .fault(RelayFault(.lost, choice))
        case "refuse": self = .fault(RelayFault(.refused, choice))
        case "stall": self = .stall(try needed())
        case "drop": self = .drop
        case "reset": self = .reset(lun: choice.lun)
        case "clear": self = .clear
        default: throw ValidationError("\"\(name)\" is not a valid fault rule")
        }
    }

    private static func nanoseconds(_ text: String) throws -> UInt64 {
        for (unit, factor) in [("ms", 1e6), ("s", 1e9)] where text.hasSuffix(unit) {
            if let number = Double(text.dropLast(unit.count)), number >= 0, number <= 86_400 { return UInt64(number * factor) }
        }
        throw ValidationError("\"\(text)\" is not a valid time. Use a value such as 5s or 200ms")
    }
}

/// Something that goes wrong with some of an initiator's requests.
struct RelayFault {
    enum Kind {
        case slow(UInt64)
        case late(UInt64)
        case repeated(UInt64)
        case lost, refused
    }
    /// Which requests it is for.
    struct Choice {
        /// nil for every SCSI command.
        var codes: Set<UInt16>?
        var lun: UInt16?
        var every = 1
        var first = Int.max
    }
    let kind: Kind
    private var choice: Choice
    private var met = 0

    init(_ kind: Kind, _ choice: Choice) {
        self.kind = kind
        self.choice = choice
    }

    /// Whether this request is one of those that it hits. To be asked once for each.
    mutating func hits(_ code: UInt16, lun: UInt16) -> Bool {
        guard choice.codes?.contains(code) ?? (code < RelayFault.sign), choice.lun ?? lun == lun else { return false }
        met += 1
        guard met % choice.every == 0, choice.first > 0 else { return false }
        choice.first -= 1
        return true
    }

    /// Requests that are no SCSI commands have numbers above those of all operation codes: NOP-Out, and task management with its function
    /// (RFC 7143 section 11.5.1).
    static let sign: UInt16 = 0x100
    static func management(_ function: UInt8) -> UInt16 { 0x200 | UInt16(function) }
}

extension RelayFault.Choice {
    init(_ words: [String]) throws {
        for word in words {
            let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
            let number = parts.count == 2 ? Int(parts[1]) : nil
            switch (parts.first ?? "", number) {
            case ("on", _) where parts.count == 2: codes = try Self.codes(parts[1])
            case ("lun", let number?) where (0...255).contains(number): lun = UInt16(number)
            case ("every", let number?) where number > 0: every = number
            case ("first", let number?) where number > 0: first = number
            default: throw ValidationError("\"\(word)\" is not a valid filter")
            }
        }
    }

    private static func codes(_ text: String) throws -> Set<UInt16> {
        let named: [String: Set<UInt16>] = [
            "read": [0x08, 0x28, 0xa8, 0x88], "write": [0x0a, 0x2a, 0xaa, 0x8a, 0x41, 0x93, 0x42], "sign": [RelayFault.sign],
            "abort": [RelayFault.management(1)], "unit-reset": [RelayFault.management(5)],
        ]
        return try text.split(separator: ",").reduce(into: []) { codes, word in
            if let some = named[String(word)] {
                codes.formUnion(some)
            } else if word.count == 2, let code = UInt16(word, radix: 16) {
                codes.insert(code)
            } else {
                throw ValidationError("\"\(word)\" is not a valid operation code")
            }
        }
    }
}
