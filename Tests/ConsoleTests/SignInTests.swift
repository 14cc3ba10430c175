import BrowserTesting
import ClusterAPI
import ClusterModel
import NodeClient
import Testing

extension ConsoleTests {
    @Suite struct SignInTests {
        @Test("a wrong password is refused; the right one leads to the page that was asked for", .timeLimit(.minutes(8)))
        func signIn() async throws {
            try await story(expecting: ["/v1/session"]) { stage, browser in
                try await browser.forgetCookies()
                try await stage.open("nodes")
                try await browser.see("Apus console")
                try await stage.signIn(password: "wrong")
                try await browser.wait(until: "it says why not", "document.querySelector('[role=\"alert\"]')?.textContent")
                try await browser.picture("sign-in refused")
                try await stage.signIn()
                try await browser.see("Failure tolerance")
            }
        }

        @Test("who may only look is told so wherever more could be done", .timeLimit(.minutes(8)))
        func reader() async throws {
            try await story { stage, browser in
                let reader = UserName(unchecked: "rita")
                let request = UserRequest(role: .reader, password: Secret(ConsoleStage.password))
                try await stage.client("n1").call(Endpoints.setUser, reader, body: request)
                try await browser.forgetCookies()
                try await stage.visit("nodes/n1", as: reader)
                try await browser.see("Requires the administrator role.")
                try await stage.open("create-machine")
                try await browser.see("You do not have permission to create VMs")
                try await browser.forgetCookies()
            }
        }

        @Test("a session ends: whoever signs in again goes on where he was, and what he asked for is done", .timeLimit(.minutes(8)))
        func sessionEnds() async throws {
            try await story(expecting: ["status of 401"]) { stage, browser in
                try await stage.visit("events")
                try await browser.click(.button, "Add note to event log…")
                try await browser.write("The air conditioning is repaired.", into: "Note")
                try await browser.forgetCookies(keepingPage: true)
                try await browser.click(.button, "Add note")
                try await browser.see("Sign in again")
                try await stage.signIn()
                try await browser.see(row: "The air conditioning is repaired.", ConsoleStage.user.rawValue)
            }
        }
    }
}
