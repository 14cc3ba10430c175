import BrowserTesting
import Foundation
import TestSupport
import Testing

/// The path from freshly installed hosts to a running VM, in the browser alone. `Lab/hosts/installer.sh` installs the hosts and runs these.
@Suite(.tags(.commandStep), .enabled(if: FileManager.default.fileExists(atPath: NewUser.iso), "Run Lab/hosts/installer.sh."))
struct InstalledHostsTests {
    @Test("One host runs a VM from its local disk after at most 12 entered values", .timeLimit(.minutes(15)))
    func single() async throws {
        try await NewUser.run { user in
            try await user.signIn(at: "10.90.0.1")
            try await user.click(.link, "Set up single server…")
            try await user.click(.button, "Set up single server")
            try await user.click(.link, "Create VM…")
            try await user.createVM()
            print("Entered values: \(user.enteredValues.joined(separator: ", "))")
            #expect(user.enteredValues.count <= 12)
        }
    }

    @Test("Two hosts form a cluster on their SAN, and migrate a VM that boots an uploaded ISO file", .timeLimit(.minutes(15)))
    func cluster() async throws {
        try await NewUser.run { user in
            try await user.signIn(at: "10.90.0.2")
            try await user.click(.link, "Join cluster…")
            try await user.connectSAN()
            try await user.see("You can use it once")
            let token: String = try await user.browser.value("document.querySelector('.join-token-text').textContent")

            try await user.signIn(at: "10.90.0.1")
            try await user.click(.link, "Create cluster…")
            try await user.connectSAN()
            try await user.write(token, into: "Join token")
            try await user.click(.button, "Next")
            // Emulated hosts have no KVM, and are too slow for the tests of the storage.
            try await user.select("Skip validation")
            try await user.click(.button, "Next")
            try await user.write("office", into: "Name")
            try await user.click(.button, "Next")
            try await user.click(.button, "Create cluster")
            try await user.click(.link, "Create volume…")
            try await user.click(.button, "Create volume")
            try await user.see("Volume csv1 was created.")
            try await user.click(.link, "Create VM…")

            let destination = try await user.createVM() == "n1" ? "n2" : "n1"
            try await user.click(.link, "Migrate…")
            try await user.click(.button, "Migrate to \(destination)")
            try await user.see("vm1 is running on \(destination)")
        }
    }
}

/// Uses the browser with the long waits that emulated hosts need, and records each value that it enters.
private final class NewUser {
    static let iso = "/var/tmp/apus-hosts/guest.iso"
    private static let patience = Duration.seconds(300)

    let browser: Browser
    private(set) var enteredValues: [String] = []

    private init(_ browser: Browser) { self.browser = browser }

    static func run(_ body: @Sendable (NewUser) async throws -> Void) async throws {
        try await Chromium.run(by: ["ip", "netns", "exec", "apus-hosts"], seconds: 900) { browser in
            try await browser.look(.desk)
            do { try await body(NewUser(browser)) } catch {
                let text: String = try await browser.value("document.body.innerText")
                print("The page shows:\n\(text)")
                try await browser.picture("failed installed hosts")
                throw error
            }
        }
    }

    func signIn(at address: String) async throws {
        try await browser.open("https://\(address):7061/")
        try await write("admin", into: "User")
        try await write(String(contentsOfFile: "/var/tmp/apus-hosts/password", encoding: .utf8), into: "Password")
        try await click(.button, "Sign in")
    }

    func connectSAN() async throws {
        try await write("10.90.1.9", into: "Portal")
        try await click(.button, "Discover targets")
        try await see("One target was found.")
        try await click(.button, "Connect")
        try await see("Connected.")
        try await see("LUN 3")
        try await click(.button, "Next")
    }

    /// Ends on the page of the VM, and returns the node that runs it.
    @discardableResult func createVM() async throws -> String {
        try await select("Other")
        try await browser.give(file: Self.iso, to: "Upload an ISO file")
        enteredValues.append("ISO file")
        try await browser.wait(
            until: "the image is selected", within: Self.patience, "find('list', 'Installation media').value === 'guest'")
        try await click(.button, "Next")
        try await write("256 MiB", into: "Memory")
        try await write("1 GiB", into: "Disk size")
        try await click(.button, "Next")
        try await click(.button, "Create VM")
        try await browser.wait(until: "the display is connected", within: Self.patience, "usable('button', 'Ctrl-Alt-Del')")
        try await browser.open("https://10.90.0.1:7061/#/machines/vm1")
        try await see("Running on n")
        return try await browser.value("document.body.innerText.match(/Running on\\s+(n\\d)/)[1]")
    }

    func write(_ text: String, into name: String) async throws {
        try await browser.click(.field, name, within: Self.patience)
        try await browser.write(text, into: name)
        enteredValues.append(name)
    }

    func select(_ option: String) async throws {
        try await click(.radio, option)
        enteredValues.append(option)
    }

    func click(_ kind: Browser.Kind, _ name: String) async throws { try await browser.click(kind, name, within: Self.patience) }
    func see(_ text: String) async throws { try await browser.see(text, within: Self.patience) }
}
