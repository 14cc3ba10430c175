import BrowserTesting
import ClusterAPI
import ClusterModel
import Lab
import NodeClient
import Testing

extension ConsoleTests {
    /// The high availability form, and failures of the display.
    @Suite struct FormTests {
        @Test("arrow keys select one dependency, and the last possible owner stays", .timeLimit(.minutes(8)))
        func policy() async throws {
            try await story { stage, browser in
                for name in ["web2", "web3"] {
                    try await stage.machine(name)
                    try await stage.stop(name)
                }
                try await stage.machine("web1")
                try await stage.visit("machines/web1/policy")
                try await browser.click(.field, "Affinity group")
                try await browser.tab(to: "Start after")
                for _ in 1...2 { try await browser.press(.down) }
                try await browser.press(.enter)
                try await browser.press(.escape)
                try await browser.wait(until: "one dependency is listed", "document.querySelectorAll('.picked .chip').length === 1")

                for node in try await stage.client("n1").nodes() where node.name.rawValue != "n1" {
                    try await browser.click(.checkbox, "Possible owner \(node.name)")
                }
                try await browser.see("A VM needs at least one possible owner.")
                try await browser.wait(until: "n1 cannot be cleared", "find('checkbox', 'Possible owner n1').matches(':checked:disabled')")
            }
        }

        @Test("the cloud-init settings of a VM and of a template can be edited", .timeLimit(.minutes(8)))
        func cloudInit() async throws {
            try await story { stage, browser in
                try await stage.machine("seeded")
                try await stage.stop("seeded")
                try await stage.visit("machines/seeded/cloud-init")
                try await browser.click(.checkbox, "Use cloud-init")
                try await browser.write("anna", into: "Guest account")
                try await browser.click(.button, "Save")
                try await browser.click(.button, "Advanced")
                try await browser.click(.button, "Convert to template…")
                try await browser.click(.button, "Convert")
                try await browser.see("Deploy VMs…")
                try await browser.click(.link, "Edit cloud-init…")
                try await browser.write("ben", into: "Guest account")
                try await browser.click(.button, "Save")
                try await browser.see("Deploy VMs…")
                let definition = try await stage.client("n1").machine(VMName(unchecked: "seeded")).machine.definition
                #expect(definition.cloudInit?.user == "ben")
                #expect(definition.isTemplate == true)
                try await browser.closePage()
                try await stage.client("n1").call(Endpoints.purgeMachine, definition.name)
            }
        }

        @Test("the firmware, the CPU model and the guest type can be changed", .timeLimit(.minutes(8)))
        func settings() async throws {
            try await story(expecting: ["/definition - Failed to load resource"]) { stage, browser in
                try await stage.machine("imported")
                try await stage.visit("machines/imported")
                try await browser.click(.link, "Edit settings…")
                try await browser.click(.button, "Edit… Firmware")
                try await browser.choose("UEFI", from: "Firmware")
                try await browser.click(.checkbox, "Enable Secure Boot")
                try await browser.see("apus vm set imported firmware=uefi secureBoot=yes")
                try await browser.picture("firmware dialog")
                try await browser.save()
                try await browser.click(.button, "Edit… Processors")
                try await browser.write("Westmere", into: "CPU model")
                try await browser.save()
                try await browser.click(.link, "Options")
                try await browser.click(.button, "Edit… Guest operating system")
                try await browser.choose("Windows", from: "Guest type")
                try await browser.see("apus vm set imported guest=windows tpm=no")
                try await browser.save()
                try await browser.see("Windows; Hardware clock: local time, currently Linux or other")
                let planned = try #require(await stage.client("n1").machine(VMName(unchecked: "imported")).planned)
                #expect(planned.firmware == .uefi && planned.guest == .windows && planned.cpuModel == "Westmere" && !planned.hasTPM)
                try await browser.click(.button, "Discard pending changes…")
                try await browser.click(.button, "Discard")
                try await browser.click(.button, "Accept the loss")
                try await browser.see(row: "Guest operating system", "Linux or other")
                #expect(try await stage.client("n1").machine(planned.name).planned == nil)
                try await browser.closePage()
                try await stage.stop("imported")
                try await stage.client("n1").call(Endpoints.purgeMachine, planned.name)
            }
        }

        @Test("the page of a VM shows the result of its readiness check", .timeLimit(.minutes(8)))
        func readiness() async throws {
            try await story { stage, browser in
                try await stage.machine("web1", guest: .linux)
                let address = try await stage.guestAddress(of: "web1")
                try await stage.visit("machines/web1/policy")
                try await browser.choose("A TCP port", from: "Ready when")
                try await browser.write("\(address):9", into: "Port")
                try await browser.see("This check fails if the guest has no default gateway.")
                try await browser.click(.button, "Save")
                try await browser.see("Not ready")
                try await browser.see("This check fails if the guest has no default gateway.")

                // With the prefix length, the response of the guest reaches the node.
                try await browser.click(.link, "High availability…")
                try await browser.write("\(address)/16:9", into: "Port")
                try await browser.click(.button, "Save")
                try await browser.see("Port 9 of web1 is closed.", within: .seconds(120))
                try await browser.click(.link, "High availability…")
                try await browser.choose("The guest agent", from: "Ready when")
                try await browser.click(.button, "Save")
                try await browser.see("Ready The guest agent of web1 has responded.", within: .seconds(120))
                _ = try await stage.client("n1").call(Endpoints.setPolicy, VMName(unchecked: "web1"), body: MachinePolicy())
            }
        }

        @Test("the display reports a failed download or connection, and recovers", .timeLimit(.minutes(8)))
        func display() async throws {
            try await story(expecting: ["/websock.js", "/missing/screen' failed"]) { stage, browser in
                let isConnected = "usable('button', 'Ctrl-Alt-Del')"
                try await stage.machine("web1")
                try await browser.blocking("*/websock.js") {
                    try await stage.visit("machines/web1/screen")
                    try await browser.see("The browser could not load noVNC.")
                }
                try await browser.click(.button, "Reload page")
                try await browser.wait(until: "the display is connected", isConnected)

                try await stage.open("machines")
                let redirect = """
                    Boolean(window.WebSocket = new Proxy(WebSocket, {
                      construct: (Socket, [url]) => new Socket(window.isRepaired ? url : url.replace('/web1/', '/missing/')),
                    }))
                    """
                let _: Bool = try await browser.value(redirect)
                try await stage.open("machines/web1/screen")
                try await browser.see("The connection to the display failed.")
                let _: Bool = try await browser.value("window.isRepaired = true")
                try await browser.wait(until: "the display is connected again", isConnected)
            }
        }
    }
}
