import Foundation

/// The kind of value that a setting has. It selects the form in YAML and the control in the web console.
public enum SettingType: String, Hashable, Sendable, Codable, CaseIterable {
    case boolean, integer, size, rate
    /// One of the words in ``SettingInfo/syntax``.
    case choice
    /// A name, which YAML has in quotes only where necessary.
    case word
    /// One line, which YAML always has in quotes.
    case text
    /// Free text, which can have several lines.
    case prose
    /// The content of a file, as text, as embedded YAML or in the format of `authorized_keys`.
    case script, yaml, sshKeys
    /// Nested settings, which have their own table.
    case section
    /// A value that the cluster manages. Definition files do not contain it.
    case state
}

/// The parser and the formatter for the value of a setting.
package struct ValueFormat<Value: Sendable>: Sendable {
    let type: SettingType
    let syntax: String
    /// The error message that follows a text for which ``parse`` returns nil.
    package var reason = ""
    package let parse: @Sendable (String) -> Value?
    var text: @Sendable (Value) -> String = { "\($0)" }
}

extension ValueFormat where Value == Bool {
    package static var boolean: Self {
        let words = ["yes": true, "true": true, "on": true, "no": false, "false": false, "off": false]
        return Self(type: .boolean, syntax: "yes|no", reason: "is neither true nor false.", parse: { words[$0.lowercased()] })
    }
}

extension ValueFormat where Value == Int {
    /// - Parameter accepted: A wider range, if `DefinitionRules` has its own message for a value outside `range`.
    static func number(of noun: String, _ range: ClosedRange<Int>, accepting accepted: ClosedRange<Int>? = nil) -> Self {
        Self(
            type: .integer, syntax: "NUMBER", reason: "is not a valid number of \(noun). Use \(range.lowerBound) to \(range.upperBound).",
            parse: { Int($0).flatMap { (accepted ?? range).contains($0) ? $0 : nil } })
    }

    static var mebibytes: Self {
        Self(
            type: .size, syntax: "SIZE", reason: sizeReason, parse: { Quantity.mebibytes($0).map { Int(clamping: $0) } },
            text: { Quantity.text(mebibytes: UInt64(clamping: $0)) })
    }
}

extension ValueFormat where Value == UInt64 {
    /// The size of a disk. The result is never 0, which means that the size is missing.
    static var bytes: Self {
        Self(
            type: .size, syntax: "SIZE", reason: sizeReason,
            parse: { Quantity.mebibytes($0).map { size in size > UInt64.max >> 20 ? UInt64.max : max(size << 20, 1) } },
            text: { Quantity.text(mebibytes: $0 >> 20) })
    }
}
private let sizeReason = "is not a valid size. Use a multiple of 1 MiB with its unit, such as 512 MiB or 1.5 GiB."

extension ValueFormat where Value == String {
    /// Any text. `DefinitionRules` checks it.
    static func text(_ type: SettingType, _ syntax: String, normalize: @escaping @Sendable (String) -> String = { $0 }) -> Self {
        Self(type: type, syntax: syntax, parse: { normalize($0) })
    }

    /// A CPU model. `best` and the names of levels are not case-sensitive, and x86-64-v2 becomes its QEMU model.
    static var cpuModel: Self {
        text(.word, "MODEL") { model in
            let name = model.lowercased()
            return name == ProcessorLevel.bestModel ? name : ProcessorLevel(cpuModel: name)?.cpuModel ?? model
        }
    }
}

extension ValueFormat where Value: CaseIterable & RawRepresentable, Value.RawValue == String {
    /// A case of an enum. `advice` replaces the list of cases in the error message.
    static func choice(_ noun: String, advice: String? = nil, parse: (@Sendable (String) -> Value?)? = nil) -> Self {
        let names = Value.allCases.map(\.rawValue)
        let list = names.dropLast().joined(separator: ", ") + (names.count > 1 ? " or " : "") + names.suffix(1).joined()
        return Self(
            type: .choice, syntax: names.joined(separator: "|"), reason: "is not a \(noun). Use \(advice ?? list).",
            parse: parse ?? { Value(rawValue: $0.lowercased()) }, text: { $0.rawValue })
    }
}

extension ValueFormat where Value: OperatorName {
    static func name(_ syntax: String) -> Self {
        let reason = "is not a valid \(Value.noun): \(InvalidName(noun: Value.noun, text: "").rule)."
        return Self(type: .word, syntax: syntax, reason: reason, parse: { try? Value($0) })
    }
}

extension ValueFormat where Value == SpelledName<VMName> {
    static var vmName: Self {
        Self(type: .word, syntax: "NAME", reason: "is not a valid VM name: \(DisplayName.rule).", parse: { try? SpelledName($0) })
    }
}

extension ValueFormat where Value: WrittenAsText {
    static func parsed(_ type: SettingType, _ syntax: String) -> Self {
        Self(type: type, syntax: syntax, reason: Value.mistake, parse: { Value($0) })
    }
}

extension ValueFormat where Value == UUID {
    /// Accepts the braces that Windows writes around a UUID.
    static var uuid: Self {
        Self(
            type: .word, syntax: "UUID", reason: "is not a valid UUID. Use the format 2c1f7a90-0000-4000-8000-000000000001.",
            parse: { text in
                let plain = text.hasPrefix("{") && text.hasSuffix("}") ? String(text.dropFirst().dropLast()) : text
                return UUID(uuidString: plain).flatMap { $0.uuidString.lowercased() == plain.lowercased() ? $0 : nil }
            }, text: { $0.uuidString.lowercased() })
    }
}

extension ValueFormat where Value == Firmware {
    /// The reader and the writer of definition files handle the mapping of a direct kernel boot.
    static var firmware: Self {
        Self(
            type: .choice, syntax: "bios|uefi", reason: "is not a valid firmware type. \(VMSettings.firmwareAdvice)",
            parse: { ["bios": Firmware.bios, "uefi": Firmware.uefi][$0.lowercased()] },
            text: { $0 == .bios ? "bios" : $0 == .uefi ? "uefi" : "kernel" })
    }
}

extension ValueFormat where Value == CDROMDrive {
    static var drive: Self {
        Self(
            type: .word, syntax: "IMAGE|empty", reason: "is not a valid image name. Use a name from `apus image list`, or empty.",
            parse: { $0.lowercased() == "empty" ? CDROMDrive(image: nil) : (try? ImageName($0)).map(CDROMDrive.init(image:)) },
            text: { $0.image?.rawValue ?? "empty" })
    }
}

extension ValueFormat where Value == MACAddress {
    static var mac: Self {
        Self(
            type: .text, syntax: "ADDRESS", reason: "is not a unicast MAC address. Use the format 52:54:00:12:34:56, or omit the field.",
            parse: { MACAddress(anyForm: $0) })
    }
}
