import ClusterModel
import Foundation
import NodeContext
import TestSupport
import Testing

@Suite("What a wrong node.yaml is told")
struct ConfigurationTests {
    private static let good = """
        node: n1
        addresses:
          cluster: 10.71.0.1
          migration: 10.73.0.1

        """

    private static func load(_ data: Data) throws -> String? {
        let path = TemporaryPath("node.yaml")
        try data.write(to: URL(fileURLWithPath: path.path))
        do { _ = try NodeConfigurationFile.load(path.path) } catch { return error.problem }
        return nil
    }

    @Test(
        "The line, the field, and what belongs there",
        arguments: [
            ("apiPort: seven", "line 5: apiPort: \"seven\" is not a whole number."),
            ("apiPort: [7060]", "line 5: apiPort: a list is not a single value."),
            ("san: 10.72.0.1:3260", "line 5: san: \"10.72.0.1:3260\" is not a mapping. Write one indented field per line."),
            ("san:\n  portal: 10.72.0.1:3260", "line 5: san.target: is missing."),
            ("directories:\n  state: {a: b}", "line 6: directories.state: a mapping is not a single value."),
            ("acceleration: fast", "line 5: acceleration: \"fast\" is not a valid acceleration. Use kvm, tcg or auto."),
            ("vhostNet: maybe", "line 5: vhostNet: \"maybe\" is not a Boolean. Use true or false."),
            (
                "vmMemory: 48",
                "line 5: vmMemory: \"48\" is not a valid size. Use 1 MiB to 1024 TiB with its unit, such as 512 MiB or 48 GiB."
            ),
            ("apiPort: 0", "line 5: apiPort: 0 is not a valid TCP port. Use 1 to 65535."),
            ("apiPort: \"7060", "invalid YAML"),
            ("```", "line 5: this line is a Markdown code fence"),
            ("console:\n\tport: 7061", "The line is indented with a tab."),
            ("apiPort:\u{a0}7060", "no-break space (U+00A0)"),
            ("san:\n  portal: a\n  target: b\n\u{a0}\u{a0}initiator: c", "Check line 8. The line contains an invisible character"),
        ])
    func mistakes(line: String, expected: String) throws {
        let problem = try Self.load(Data((Self.good + line + "\n").utf8))
        #expect(problem?.contains(expected) == true, "\(problem ?? "accepted")")
        #expect(problem?.contains("DecodingError") == false && problem?.contains("Debug") == false)
    }

    @Test(
        "The accelerator and vhost-net can be set",
        arguments: [("", AccelerationSetting.auto, true), ("acceleration: KVM\nvhostNet: no", .kvm, false)])
    func acceleration(lines: String, acceleration: AccelerationSetting, vhostNet: Bool) throws {
        let file = TemporaryPath("node.yaml")
        try Data((Self.good + lines).utf8).write(to: URL(filePath: file.path))
        let settings = try NodeConfigurationFile.load(file.path)
        #expect(settings.acceleration == acceleration && settings.vhostNet == vhostNet)
    }

    @Test("A name that is none is told with its line") func name() throws {
        let problem = try Self.load(Data(Self.good.replacing("n1", with: "N_1").utf8))
        #expect(problem?.hasPrefix("line 1: node: \"N_1\" is not a valid node name") == true, "\(problem ?? "accepted")")
    }

    @Test(
        "A mistake under console: is told, and keeps no node from running",
        arguments: [
            ("{port: 7062, certificate: /etc/apus/cert.pem}", 7_062), ("{port: 7062, certificate: [a], key: 1}", 7_062),
            ("{port: 7062, address: here}", 0), ("{port: seven}", 0), ("7062", 0), ("{prot: 0}", 0),
        ])
    func console(written: String, port: Int) throws {
        let path = TemporaryPath("node.yaml")
        try Data("\(Self.good)console: \(written)\n".utf8).write(to: URL(filePath: path.path))
        #expect(throws: NodeConfigurationError.self) { try NodeConfigurationFile.load(path.path) }
        let (settings, mistake) = try NodeConfigurationFile.loadForService(path.path)
        #expect(mistake?.problem.hasPrefix("line 5: console") == true)
        #expect(settings.console.port == port && settings.console.certificate == nil)
        #expect(settings.addresses.cluster == "10.71.0.1")
        try Data("\(Self.good)apiPort: 0\nconsole: 7062\n".utf8).write(to: URL(filePath: path.path))
        #expect(throws: NodeConfigurationError.self) { try NodeConfigurationFile.loadForService(path.path) }
    }

    @Test("A setting without effect is an error") func ignoredSettings() throws {
        let san = "san:\n  portal: a\n  target: b\n  initiator: c\n"
        let unknown = "is an unknown key."
        let cases: [String: String?] = [
            san: nil,
            "\(san)  user: u\n  secretFile: /s": nil,
            "console: {urls: {n1: \"https://n1/\"}}\nmachineIDs: 2100000000-2100065535": nil,
            "vhost_net: false": "line 5: vhost_net: \(unknown) Did you mean vhostNet?",
            "console:\n  prot: 0": "line 6: console.prot: \(unknown) Did you mean port?",
            "watchdog: {}": nil,
            "watchdog:\n#  seconds: 20":
                "line 5: watchdog: is empty. To enable the watchdog, set watchdog.device. Otherwise, remove the line.",
            "watchdog: {timeout: 20}": "line 5: watchdog.timeout: \(unknown) Valid keys: device, seconds, precise, software.",
            "\(san)  secretFile: /s": "san.user: is missing. For CHAP, set both san.user and san.secretFile.",
            "\(san)  user: u\n  secretfile: /s": "line 10: san.secretfile: \(unknown) Did you mean secretFile?",
        ]
        for (lines, expected) in cases { #expect(try Self.load(Data((Self.good + lines).utf8)) == expected, "\(lines)") }
    }

    @Test("A byte-order mark is no mistake") func mark() throws {
        #expect(try Self.load(Data([0xef, 0xbb, 0xbf]) + Data(Self.good.utf8)) == nil)
    }
}
