import Processes
import SeededRandom
import Testing

@testable import SourceHosts

struct SourceAddressTests {
    @Test("addresses become arguments of ssh, and invalid ones are rejected") func addresses() {
        let cases: [(address: String, ending: String?)] = [
            ("old", "-- old"), (" SSH://root@old.example/ ", "-- root@old.example"), ("a.b@[fd00::1]:22", "-p 22 -- a.b@fd00::1"),
            ("", nil), ("-v", nil), ("old:0", nil), ("old:65536", nil), ("a b", nil), ("root@", nil), ("old/web", nil), ("a;b@old", nil),
        ]
        for (address, ending) in cases {
            let host = try? SourceHost(address, access: .service(identityFile: "/key", knownHostsFile: "/hosts"))
            let line = host?.sshArguments(running: "true").joined(separator: " ")
            let matches: Bool = ending.map { line?.hasSuffix($0 + " true") == true } ?? (line == nil)
            #expect(matches, "\(address)")
        }
    }

    @Test("any VM name survives its address and a shell") func names() async throws {
        var random = SeededGenerator(seed: 1)
        let host = try SourceHost("root@old", access: .interactive)
        let alphabet = ["a", "'", "\"", " ", "%", "20", "$", "\\", "\n", "\u{301}", "?", "#", "-", "*"]
        var names: [String] = []
        for length in 0..<300 {
            let parts: [String] = (0...length % 12).map { _ in alphabet[random.below(alphabet.count)] }
            let vm = SourceVM(host: host, name: parts.joined())
            let parsed = try SourceVM(vm.address, access: .interactive)
            #expect(parsed == vm)
            names.append(vm.name)
        }
        let script = "printf %s, " + names.map(SourceHost.quote).joined(separator: " ")
        let output = try await Program(["sh"], timeout: .seconds(30)).run(input: script).output
        let expected = names.joined(separator: ",") + ","
        #expect(output == expected)
    }
}
