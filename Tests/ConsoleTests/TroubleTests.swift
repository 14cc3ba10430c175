import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// What goes wrong on an ordinary day, while somebody has the console open.
    @Suite struct TroubleTests {
        @Test(
            "ten guests that ignore the power button are being shut down, and another tab has all of the console", .timeLimit(.minutes(8)))
        func stubbornGuests() async throws {
            try await story { stage, browser in
                let names = try await stage.idleMachines(10)
                try await stage.visit("machines")
                try await browser.write("idle", into: "Filter")
                try await browser.see(row: "idle10", "Running")
                try await browser.click(.checkbox, "Select all")
                try await browser.click(.button, "Shut down…")
                try await browser.click(.button, "Shut down")
                for name in names { try await browser.see(row: name, "Shutting down") }
                // A browser has six connections to a node, for all of its tabs.
                let time = try await browser.inNewTab {
                    let start = ContinuousClock.now
                    try await stage.open("")
                    try await browser.see("Cluster summary")
                    return ContinuousClock.now - start
                }
                print("    another tab has the overview after \(Int(time / .milliseconds(1))) ms")
                let running = try await stage.client("n1").machines().count {
                    $0.machine.name.rawValue.hasPrefix("idle") && $0.processID != nil
                }
                #expect(running == 10, "They are off already, and have shown nothing.")
                for name in names { try await stage.stop(name) }
                try await smallThings("idle1", stage)
            }
        }

        /// With a machine that is off.
        private func smallThings(_ name: String, _ stage: ConsoleStage) async throws {
            let browser = stage.browser
            try await stage.visit("machines/\(name)")
            try await browser.wait(until: "it can be started", "find('button', 'Start')")
            let _: Bool = try await browser.value("[0, 1].map(() => find('button', 'Start')?.click()).length > 0")
            try await browser.see("Running on")
            #expect(try await browser.value("document.querySelector('.tasks [role=\"alert\"]') === null"), "A double click is one order.")
            try await stage.stop(name)
            try await stage.visit("machines")
            try await browser.see(row: name, "Stopped")
            try await browser.press("k", with: .control)
            try await browser.type("start \(name)")
            try await browser.press(.enter)
            try await browser.see(row: name, "Running")
            try await stage.stop(name)
            try await browser.see(row: name, "Stopped")
            try await browser.click(.link, name)
            try await browser.click(.button, "Delete…")
            try await browser.write(name, into: "Type")
            try await browser.click(.button, "Delete")
            try await browser.wait(until: "the page of all machines is open", "location.hash === '#/machines'")
        }

        @Test("who may no more loses what he has open, and reads why", .timeLimit(.minutes(8)))
        func lostRole() async throws {
            try await story(expecting: ["/serial", "/v1/", "WebSocket"]) { stage, browser in
                try await stage.machine("web1")
                let (name, client) = (UserName(unchecked: "paul"), try stage.client("n1"))
                try await client.call(Endpoints.setUser, name, body: UserRequest(role: .operator, password: Secret(ConsoleStage.password)))
                try await browser.forgetCookies()
                try await stage.visit("machines/web1/serial", as: name)
                try await browser.wait(until: "the terminal is there", "document.querySelector('.serial .xterm, .serial .terminal')")
                try await client.call(Endpoints.setUser, name, body: UserRequest(role: .reader))
                try await browser.see("You do not have permission to open serial consoles")
                try await browser.wait(until: "the terminal is gone", "!document.querySelector('.serial')")
                try await browser.picture("role taken away")
                try await client.call(Endpoints.removeUser, name)
                try await browser.see("Sign in again")
                try await browser.picture("user removed")
                try await browser.forgetCookies()
            }
        }

        @Test("disks that do not fit are refused before the wizard closes, and nothing typed is lost", .timeLimit(.minutes(8)))
        func tooLarge() async throws {
            try await story { stage, browser in
                try await stage.visit("create-machine")
                try await browser.write("large1", into: "Name")
                try await browser.click(.button, "Next")
                try await browser.choose("csv1", from: "Volume")
                try await browser.write("20", into: "Disk size")
                try await browser.click(.button, "Advanced")
                try await browser.click(.checkbox, "Thin")
                try await browser.see("The disks need 20 GiB")
                #expect(try await browser.value("find('button', 'Next').disabled"))
                try await browser.click(.button, "Back")
                #expect(try await browser.value("find('field', 'Name').value") == "large1")
            }
        }

        @Test("a machine gets a snapshot and a backup on its page", .timeLimit(.minutes(8)))
        func copies() async throws {
            let folder = TemporaryPath("console-backup")
            try await story(expecting: ["/backup - Failed to load resource: the server responded with a status of 409"]) { stage, browser in
                let client = try stage.client("n1")
                let definition = VMDefinition.sample("thin1", disks: [VMDisk(name: "root", byteCount: 64 << 20, isThin: true)])
                _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                try await stage.visit("machines/thin1/snapshots")
                try await browser.click(.button, "Take snapshot…")
                try await browser.write("before", into: "Name")
                try await browser.click(.button, "Take snapshot")
                try await browser.click(.button, "Revert… before")
                try await browser.write("thin1", into: "Type")
                try await browser.picture("revert a machine")
                try await browser.click(.button, "Revert")
                try await browser.click(.button, "Backup")
                try await browser.click(.button, "Export to files…")
                try await browser.write(folder.path, into: "Target directory")
                try await browser.click(.button, "Export")
                #expect(try await eventually(within: 60) { FileManager.default.fileExists(atPath: "\(folder)/thin1.yaml") })
                // The same once more, while it is under way, would be taken for the second half of a double click.
                try await browser.see("No tasks in progress.")
                let _: Bool = try await browser.value("new Promise(done => setTimeout(() => done(true), 1000))")
                try await browser.click(.button, "Export to files…")
                try await browser.write(folder.path, into: "Target directory")
                try await browser.click(.button, "Export")
                try await browser.see("\(folder) already contains a backup of thin1")
                try await browser.closePage()
                _ = try await client.deleteMachine(definition.name)
            }
        }
    }
}
