import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// What only administrators see and change.
    @Suite struct AdministrationTests {
        @Test("a user is added, signs in, gets a token and is removed", .timeLimit(.minutes(8)))
        func users() async throws {
            try await story(expecting: ["/v1/users", "/v1/session/password"]) { stage, browser in
                let (name, password) = ("otto", "a cloudy morning")
                try await stage.visit("")
                try await browser.click(.link, "Users")
                try await browser.see(row: ConsoleStage.user.rawValue, "you", "Administrator")
                try await browser.click(.link, "Add user…")
                try await browser.write(name, into: "Name")
                try await browser.click(.radio, "Reader")
                try await browser.write(password, into: "Password")
                try await browser.write("another one", into: "Confirm password")
                try await browser.see("The passwords do not match.")
                #expect(try await browser.value("find('button', 'Add user').disabled"))
                try await browser.write(password, into: "Confirm password")
                try await browser.picture("add a user")
                try await browser.click(.button, "Add user")
                try await browser.see(row: name, "Reader")

                try await browser.click(.radio, name)
                try await browser.click(.link, "Edit role or password…")
                try await browser.click(.radio, "Operator")
                try await browser.click(.button, "Save")
                try await browser.see(row: name, "Operator")

                try await browser.click(.radio, name)
                try await browser.click(.link, "Create API token…")
                try await browser.write("grafana", into: "Name")
                try await browser.choose("Reader", from: "Role")
                try await browser.choose("90 days", from: "Valid for")
                try await browser.click(.button, "Create token")
                try await browser.see("Copy the token now")
                try await browser.picture("token")
                let token: String = try await browser.value("document.querySelector('.shell-line code').textContent")
                #expect(try await answer(to: token, stage) == "200")
                try await browser.click(.link, "Close")
                try await browser.see(row: "grafana", name, "Reader")
                try await browser.picture("users")

                try await browser.forgetCookies()
                try await stage.visit("users", as: UserName(unchecked: name), password: password)
                try await browser.see("You do not have permission to view users")
                #expect(try await !browser.sees(.link, "Users"))
                let new = "a sunny evening"
                try await browser.click(.button, "User \(name)")
                try await browser.click(.link, "Change password…")
                try await browser.write("a guess", into: "Current password")
                try await browser.write(new, into: "Password")
                try await browser.write(new, into: "Confirm password")
                try await browser.click(.button, "Change password")
                try await browser.see("The current password is wrong.")
                try await browser.write(password, into: "Current password")
                try await browser.click(.button, "Change password")
                try await browser.see("Cluster summary")
                try await browser.forgetCookies()
                try await stage.visit("", as: UserName(unchecked: name), password: new)
                #expect(try await answer(to: token, stage) == "401")
                let next = try await stage.client("n1").call(
                    Endpoints.makeAccessToken, UserName(unchecked: name), body: AccessTokenRequest(label: TokenLabel(unchecked: "next"))
                ).token.exposed
                #expect(try await answer(to: next, stage) == "200")

                try await browser.forgetCookies()
                try await stage.visit("users")
                try await browser.click(.radio, name)
                try await browser.click(.button, "Remove…")
                try await browser.click(.button, "Remove")
                try await browser.see("No API tokens. Select a user to create one.")
                #expect(try await !stage.client("n1").call(Endpoints.users).contains { $0.name.rawValue == name })
                #expect(try await answer(to: next, stage) == "401")
            }
        }

        @Test("who looks after the shop sees its machines and no others, and signs in with a code", .timeLimit(.minutes(8)))
        func someMachines() async throws {
            try await story(expecting: ["/v1/"]) { stage, browser in
                let (client, name, shop) = (try stage.client("n1"), UserName(unchecked: "tom"), MachineTag(unchecked: "shop"))
                func tag(_ machine: String, _ tags: [MachineTag]?) async throws {
                    var definition = try await client.machine(VMName(unchecked: machine)).machine.definition
                    definition.tags = tags
                    _ = try await client.changeMachine(definition.name, ChangeMachineRequest(definition: definition, basis: nil))
                }
                for machine in ["till", "payroll"] {
                    let definition = VMDefinition.sample(machine)
                    _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                }
                try await tag("till", [shop])
                try await stage.visit("add-user")
                try await browser.write(ConsoleStage.user.rawValue, into: "Name")
                try await browser.click(.radio, "VMs with specific tags")
                try await browser.write("shop", into: "Tags")
                try await browser.write(ConsoleStage.password, into: "Password")
                try await browser.write(ConsoleStage.password, into: "Confirm password")
                try await browser.picture("role for some machines")
                try await browser.click(.button, "Add user")
                try await browser.see("User \(ConsoleStage.user) already exists.")
                #expect(try await client.call(Endpoints.users).first { $0.name == ConsoleStage.user }?.role == .administrator)
                try await browser.write(name.rawValue, into: "Name")
                try await browser.click(.button, "Add user")
                try await browser.see(row: name.rawValue, "the tag shop")

                try await browser.forgetCookies()
                try await stage.visit("", as: name)
                try await browser.see(row: "till", "Stopped")
                try await browser.picture("some machines")
                #expect(try await browser.value("!document.body.textContent.includes('payroll')"))
                try await stage.open("machines/payroll")
                try await browser.see("The VM \"payroll\" was not found")
                try await stage.open("storage")
                try await browser.see("This page requires access to all VMs")
                try await stage.open("machines")
                // What is open shows at once what has changed.
                try await tag("payroll", [shop])
                try await browser.see(row: "payroll", "Stopped")
                try await tag("payroll", nil)
                try await browser.wait(until: "payroll is gone", "!document.body.textContent.includes('payroll')")

                try await client.call(Endpoints.setUser, name, body: UserRequest(needsSecondFactor: true))
                try await browser.see("Your administrator requires two-factor authentication")
                // A page may have been asking for something just then. That is refused, and waits; the session has not ended.
                let ask = """
                    import(document.querySelector('link[href$="/calls.js"]').href)
                      .then(({ call }) => Boolean(window.late = call('GET', '/v1/machines')))
                    """
                #expect(try await browser.value(ask))
                let key: String = try await browser.value("document.querySelector('#page code').textContent")
                try await browser.write(Self.code(key), into: "Verification code")
                try await browser.write(ConsoleStage.password, into: "Password")
                try await browser.wait(until: "the key is a picture", "document.querySelector('.key-picture')")
                try await browser.picture("second factor")
                try await browser.click(.button, "Enable")
                try await browser.see("You can use each recovery code once")
                let word: String = try await browser.value("document.querySelector('.recovery code').textContent")
                try await browser.click(.button, "I have saved the codes")
                try await browser.see(row: "till", "Stopped")
                #expect(try await browser.value("late.then(machines => machines.length)") == 1)
                try await browser.forgetCookies()
                for isFirst in [true, false] {
                    try await browser.closePage()
                    try await stage.open("machines")
                    try await browser.see("Apus console")
                    try await stage.signIn(name)
                    try await browser.write(word, into: "Verification code or recovery code")
                    try await browser.click(.button, "Sign in")
                    try await browser.see(isFirst ? "till" : "the code was already used")
                    if isFirst { try await browser.forgetCookies() }
                }
                try await browser.closePage()
                try await client.call(Endpoints.removeUser, name)
                for machine in ["till", "payroll"] { try await client.deleteMachine(VMName(unchecked: machine)) }
            }
        }

        /// What an app shows that has the key.
        private static func code(_ key: String) throws -> String {
            let (program, output) = (Process(), Pipe())
            program.executableURL = URL(filePath: "/usr/bin/oathtool")
            program.arguments = ["--totp", "--base32", key.replacing(" ", with: "")]
            program.standardOutput = output
            try program.run()
            program.waitUntilExit()
            return String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self).trimmingCharacters(
                in: .whitespacesAndNewlines)
        }

        /// What a node says to a program that asks for the cluster with a token.
        private func answer(to token: String, _ stage: ConsoleStage) async throws -> String {
            let address = try stage.address().replacing("#/", with: "v1/cluster")
            let words = ["curl", "--silent", "--insecure", "--output", "/dev/null", "--write-out", "%{http_code}"]
            return try await stage.lab.client.exec(words + ["--header", "Authorization: Bearer \(token)", address]).output
        }

        @Test("a webhook is told of events, tested, changed and removed", .timeLimit(.minutes(8)))
        func receivers() async throws {
            try await story(expecting: ["/receivers - Failed to load resource"]) { stage, browser in
                let hook = try await WebhookReceiver(stage.lab)
                defer { hook.close() }
                try await stage.visit("")
                // The palette leads there, too.
                try await browser.press("k", with: .control)
                try await browser.type("notif")
                try await browser.press(.enter)
                try await browser.see("No receivers are configured.")
                try await browser.click(.link, "Add receiver…")
                try await browser.write("ops", into: "Name")
                try await browser.write(WebhookReceiver.url, into: "URL")
                try await browser.write("top secret", into: "Secret")
                try await browser.picture("add a receiver")
                try await browser.click(.button, "Add receiver")
                try await browser.see(row: "ops", "Warnings and errors", WebhookReceiver.url, "OK")

                try await browser.click(.radio, "ops")
                try await browser.click(.button, "Send test")
                try await browser.see(row: "n1", "Received", "204")
                try await browser.see(row: "n2", "Received", "204")
                try await browser.picture("notifications")

                try await browser.click(.link, "Edit…")
                try await browser.choose("Errors", from: "Severity")
                _ = try await stage.lab.apus(["events", "notify", "ops", "--severity", "information"])
                try await browser.click(.button, "Save")
                try await browser.see("Receiver ops was changed by another request.")
                try await browser.click(.button, "Reload form")
                try await browser.choose("Errors", from: "Severity")
                try await browser.click(.button, "Save")
                try await browser.see(row: "ops", "Errors")
                let changed = try await stage.client("n1").call(Endpoints.receivers)
                #expect(changed.map(\.receiver.leastSeverity) == [.error])
                #expect(changed.map(\.hasSecret) == [true], "The secret was not written anew.")

                try await browser.click(.radio, "ops")
                try await browser.click(.button, "Remove…")
                try await browser.click(.button, "Remove")
                try await browser.see("No receivers are configured.")
            }
        }
    }
}
