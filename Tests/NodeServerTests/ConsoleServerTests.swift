import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import NodeServer

@Suite("The console's server", .timeLimit(.minutes(1)))
struct ConsoleServerTests {
    @Test("A page comes compressed, below an address of its version, and may load nothing of others")
    func pages() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let index = try await browser.ask("/")
            #expect(index.status == 200 && index.head.lowercased().contains("content-encoding: gzip"))
            #expect(index.head.hasPrefix("HTTP/2 "))
            #expect(try await browser.ask("/", "--http1.1").head.hasPrefix("HTTP/1.1 200"))
            #expect(index.head.contains("default-src 'none'") && !index.head.contains("unsafe"))
            let path = try #require(index.body.firstMatch(of: /\/web\/[0-9a-f]{16}\/main\.js/)?.output)
            let script = try await browser.ask(String(path))
            #expect(script.status == 200 && script.head.contains("immutable") && script.body.contains("/lib/"))
            #expect(try await browser.ask("/web/0000000000000000/main.js").status == 404)
            #expect(try await browser.ask("/web/../secret").status == 404)
        }
    }

    @Test("The manual is served without a session, from a package or a source tree", arguments: ["web/manual", "Docs"])
    func manual(directory: String) async throws {
        try await ConsoleStage.with { (browser) async throws in
            let manual = "\(browser.folder)/\(directory)"
            try FileManager.default.createDirectory(atPath: manual + "/decisions", withIntermediateDirectories: true)
            for name in ["decisions/0001-a.md", "notes.txt", "../outside.md"] {
                try Data("# '/web/a'".utf8).write(to: URL(filePath: "\(manual)/\(name)"))
            }
            let page = try await browser.ask("/manual/decisions/0001-a.md")
            #expect(page.status == 200 && page.body == "# '/web/a'")
            #expect(page.head.contains("text/markdown") && page.head.contains("default-src 'none'"))
            for name in ["missing.md", "notes.txt", "decisions", "../outside.md", "%2e%2e/outside.md", "decisions/../../outside.md"] {
                #expect(try await browser.ask("/manual/" + name, "--path-as-is").status == 404, "\(name)")
            }
        }
    }

    @Test("Who has signed in may do what the role allows, and the history says who it was")
    func roles() async throws {
        try await ConsoleStage.with { (browser) async throws in
            #expect(try await browser.ask("/v1/machines").status == 401)
            #expect(try await browser.signIn("anna", "wrong").status == 403)
            let anna = try await browser.signIn(" Anna ", "anna".reversed().map(String.init).joined())
            #expect(anna.status == 200)
            #expect(try await browser.ask("/v1/machines").status == 200)
            let change = ["-H", "Apus-Session: \(anna.token)", "-d", #"{"role":"operator"}"#]
            #expect(try await browser.ask("/v1/users/bob", change[0], change[1], change[2], change[3]).status == 200)
            #expect(await browser.node.requesters.last == "anna")
            let rita = try await browser.signIn("rita", "atir")
            #expect(try await browser.ask("/v1/machines").status == 200)
            let refused = try await browser.ask("/v1/machines/web/start", "-H", "Apus-Session: \(rita.token)", "-X", "POST")
            #expect(refused.status == 403 && refused.body.contains("rita has the role reader"))
            #expect(try await browser.ask("/v1/users").status == 403)
        }
    }

    @Test("A second factor is asked for once the password is right, and a code is good once")
    func secondFactor() async throws {
        try await ConsoleStage.with { (browser) async throws in
            func signIn(_ password: String, _ code: String?) async throws -> (status: Int, head: String, body: String) {
                let code = code.map { #","code":"\#($0)""# } ?? ""
                return try await browser.ask("/v1/session", "-d", #"{"user":"zoe","password":"\#(password)"\#(code)}"#)
            }
            #expect(try await signIn("wrong", nil).status == 403)
            let asked = try await signIn("eoz", nil)
            #expect(asked.status == 403 && asked.body.contains("code-needed"))
            #expect(try await signIn("eoz", "654321").status == 403)
            #expect(try await browser.ask("/v1/machines").status == 401)
            #expect(try await signIn("eoz", "123456").status == 200)
            #expect(try await browser.ask("/v1/machines").status == 200)
            #expect(try await signIn("eoz", "123456").body.contains("already used"))
            // Asking for the code gives nobody new tries.
            for _ in 0..<3 {
                #expect(try await signIn("eoz", "111111").status == 403)
                #expect(try await signIn("eoz", nil).body.contains("code-needed"))
            }
            #expect(try await signIn("eoz", "111111").status == 403)
            #expect(try await signIn("eoz", "222222").status == 429)
        }
    }

    @Test("Who comes back from the provider is signed in, if the same browser went there")
    func signOn() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let back = "/v1/session/provider/return"
            #expect(try await browser.ask(back + "?state=s&code=c").status == 403)
            let way = try await browser.ask("/v1/session/provider")
            #expect(way.status == 303 && way.head.contains("https://login.example.org/?back=https://127.0.0.1:\(browser.port)\(back)"))
            #expect(try await browser.ask(back + "?state=t&code=c").status == 403)
            #expect(try await browser.ask(back + "?state=s&error=access_denied").body.contains("access_denied"))
            #expect(try await browser.ask(back + "?state=s&code=c").status == 303)
            #expect(try await browser.ask("/v1/session").body.contains("otto"))
            // The way is gone.
            #expect(try await browser.ask(back + "?state=s&code=c").status == 403)
        }
    }

    @Test("Who must have a second factor can do nothing but set it up")
    func missingFactor() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let lars = try await browser.signIn("lars", "sral")
            #expect(lars.status == 200)
            #expect(try await browser.ask("/v1/session").body.contains("\"lacksSecondFactor\":true"))
            #expect(try await browser.ask("/v1/machines").status == 401)
            let wish = #"{"password":"sral","key":"GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ","code":"123456"}"#
            #expect(try await browser.ask("/v1/session/second-factor", "-d", wish).status == 403)
            let wrong = wish.replacing("sral", with: "other")
            #expect(try await browser.ask("/v1/session/second-factor", "-H", "Apus-Session: \(lars.token)", "-d", wrong).status == 403)
            let set = try await browser.ask("/v1/session/second-factor", "-H", "Apus-Session: \(lars.token)", "-d", wish)
            #expect(set.status == 200 && set.body.contains("abcd-efgh"))
            #expect(try await browser.ask("/v1/machines").status == 200)
        }
    }

    @Test("Without the session's token nothing changes: a cookie alone goes with the requests of any page")
    func forgery() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let otto = try await browser.signIn("otto", "otto")
            #expect(otto.status == 200)
            #expect(try await browser.ask("/v1/machines/web/start", "-X", "POST").status == 403)
            #expect(try await browser.ask("/v1/machines/web/start", "-X", "POST", "-H", "Apus-Session: abc").status == 403)
            #expect(try await browser.ask("/v1/machines/web/start", "-X", "POST", "-H", "Apus-Session: \(otto.token)").status == 200)
            let foreign = try await browser.ask(
                "/v1/session", "-H", "Origin: https://example.org", "-d", #"{"user":"otto","password":"otto"}"#)
            #expect(foreign.status == 403)
        }
    }

    @Test("An unknown field is rejected with the list of valid fields, and deeply nested JSON is rejected")
    func mistakes() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let header = "Apus-Session: \(try await browser.signIn("anna", "anna".reversed().map(String.init).joined()).token)"
            let typo = #"{"disk": "a", "label": "b", "force": true, "sure": true}"#
            let refused = try await browser.ask("/v1/disks/initialize", "-H", header, "-d", typo)
            #expect(refused.status == 400 && refused.body.contains("sure is unknown (valid fields: disk, force, label)."), "\(refused)")
            let nested = "{\"sure\": " + String(repeating: "[", count: 500) + String(repeating: "]", count: 500) + "}"
            #expect(try await browser.ask("/v1/disks/initialize", "-H", header, "-d", nested).status == 400)
        }
    }

    @Test("Signed out is signed out, also for who kept the cookie")
    func signOut() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let otto = try await browser.signIn("otto", "otto")
            let jar = try String(contentsOfFile: browser.folder + "/jar", encoding: .utf8)
            #expect(try await browser.ask("/v1/session", "-X", "DELETE", "-H", "Apus-Session: \(otto.token)").status == 204)
            #expect(try await browser.ask("/v1/machines").status == 401)
            try jar.write(toFile: browser.folder + "/jar", atomically: true, encoding: .utf8)
            #expect(try await browser.ask("/v1/machines").status == 401)
        }
    }

    @Test("Whoever has signed in at one node goes on at another, once with each pass, until he signs out at any")
    func otherNode() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let seal = SessionSeal(key: Array(repeating: 9, count: 32))
            let session = SessionClaims(id: UUID(), user: "otto", beganAt: Int64(Date().timeIntervalSince1970 * 1_000) - 60_000)
            func goOn(_ pass: PassClaims, _ seal: SessionSeal) async throws -> Int {
                let body = String(decoding: try JSONEncoder().encode(["pass": try seal.pass(for: pass)]), as: UTF8.self)
                return try await browser.ask("/v1/session/continue", "-d", body).status
            }
            let pass = PassClaims(of: session, at: Samples.n1, now: Date())
            #expect(try await goOn(pass, SessionSeal(key: ConsoleStage.key)) == 401)
            #expect(try await goOn(PassClaims(of: session, at: Samples.n2, now: Date()), seal) == 401)
            #expect(try await goOn(PassClaims(of: session, at: Samples.n1, now: Date() - 3_601), seal) == 401)
            #expect(try await browser.ask("/v1/machines").status == 401)
            #expect(try await goOn(pass, seal) == 200)
            #expect(try await goOn(pass, seal) == 401, "It stands in the browser's history.")
            let here = try await browser.ask("/v1/session")
            let known = try APICoding.decoder.decode(ConsoleSession.self, from: Data(here.body.utf8))
            #expect(known.user.rawValue == "otto" && abs(known.expires.timeIntervalSince(session.expires)) < 1)
            // What it gets for others is for them, and for this session.
            let passes = try APICoding.decoder.decode(
                [SessionPass].self, from: Data(try await browser.ask("/v1/session/passes").body.utf8))
            #expect(passes.allSatisfy { seal.claims(inPass: $0.pass.exposed, now: Date())?.session == session && $0.node != Samples.n1 })

            #expect(try await browser.ask("/v1/session", "-X", "DELETE", "-H", "Apus-Session: \(known.token)").status == 204)
            #expect(try await goOn(PassClaims(of: session, at: Samples.n1, now: Date()), seal) == 401)
        }
    }

    @Test("Whoever knows the present password changes it, stays signed in, and is signed out everywhere else")
    func password() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let otto = try await browser.signIn("otto", "otto")
            let jar = try String(contentsOfFile: browser.folder + "/jar", encoding: .utf8)
            func change(_ present: String, _ token: String) async throws -> (status: Int, body: String) {
                let reply = try await browser.ask(
                    "/v1/session/password", "-H", "Apus-Session: \(token)", "-d", #"{"password":"\#(present)","new":"a new morning"}"#)
                return (reply.status, reply.body)
            }
            #expect(try await change("otto", "").status == 403, "Another page would not know the session's token.")
            #expect(try await change("guess", otto.token).status == 403)
            #expect(try await change("otto", otto.token).status == 200)
            #expect(try await browser.ask("/v1/machines").status == 200)
            try jar.write(toFile: browser.folder + "/jar", atomically: true, encoding: .utf8)
            #expect(try await browser.ask("/v1/machines").status == 401)
            #expect(try await browser.signIn("otto", "otto").status == 403)
            #expect(try await browser.signIn("otto", "a new morning").status == 200)
        }
    }

    @Test("Sign-in explains a password that is dated in the future, and works after the password is set again")
    func futurePassword() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let otto = UserName(unchecked: "otto")
            browser.authority.storePassword(Secret("otto"), of: otto, at: Date(timeIntervalSinceNow: 86_400))
            let reply = try await browser.ask("/v1/session", "-d", #"{"user":"otto","password":"otto"}"#)
            #expect(reply.status == 403)
            #expect(reply.body.contains("apus user set otto --password"))
            browser.authority.storePassword(Secret("otto"), of: otto, at: Date())
            #expect(try await browser.signIn("otto", "otto").status == 200)
            #expect(try await browser.ask("/v1/machines").status == 200)
        }
    }

    @Test("A restart brings no session back that was ended")
    func restart() async throws {
        let folder = try TemporaryPath.directory("api", in: "/tmp")
        let kept = folder.path + "/jar"
        try await ConsoleStage.with(state: folder.path) { (browser) async throws in
            let otto = try await browser.signIn("otto", "otto")
            try FileManager.default.copyItem(atPath: browser.folder + "/jar", toPath: kept)
            #expect(try await browser.ask("/v1/machines").status == 200)
            #expect(try await browser.ask("/v1/session", "-X", "DELETE", "-H", "Apus-Session: \(otto.token)").status == 204)
            // The name of the cookie has the port, which is another one now.
        }
        let ended = EndedSessions(path: folder.path + "/ended-sessions", RunningServer.logger)
        let cookie = try #require(try String(contentsOfFile: kept, encoding: .utf8).split(whereSeparator: \.isWhitespace).last)
        let claims = try #require(SessionSeal(key: ConsoleStage.key).claims(in: cookie, now: Date()))
        #expect(ended.contains(claims.id))
    }

    @Test("Who follows the cluster stops when the session has ended")
    func streamsEnd() async throws {
        var limits = ServerLimits()
        limits.admission = .milliseconds(300)
        try await ConsoleStage.with(limits: limits) { (browser) async throws in
            let otto = try await browser.signIn("otto", "otto")
            let headers = browser.folder + "/stream-headers"
            async let stream = browser.ask("/v1/changes", "--max-time", "50", "--dump-header", headers)
            try await requireEventually(within: 120, every: 10) { FileManager.default.contents(atPath: headers)?.isEmpty == false }
            #expect(try await browser.ask("/v1/session", "-X", "DELETE", "-H", "Apus-Session: \(otto.token)").status == 204)
            #expect(try await stream.body.contains("signed-out"))
        }
    }

    @Test("Guessing a password becomes slow, for the one who guesses")
    func guessing() async throws {
        try await ConsoleStage.with { (browser) async throws in
            for _ in 0..<5 { #expect(try await browser.signIn("anna", "guess").status == 403) }
            #expect(try await browser.signIn("anna", "anna".reversed().map(String.init).joined()).status == 429)
            #expect(try await browser.signIn("otto", "otto").status == 200)
        }
    }

    @Test("A token is good for what its user may")
    func token() async throws {
        try await ConsoleStage.with { (browser) async throws in
            #expect(try await browser.ask("/v1/machines", "-H", "Authorization: Bearer good").status == 200)
            #expect(try await browser.ask("/v1/machines", "-H", "Authorization: Bearer bad").status == 401)
            #expect(try await browser.ask("/v1/machines/web/start", "-X", "POST", "-H", "Authorization: Bearer good").status == 403)
        }
    }

    @Test("A browser is told everything, then nothing until something changes")
    func changes() async throws {
        try await ConsoleStage.with { (browser) async throws in
            _ = try await browser.signIn("rita", "atir")
            let stream = try await browser.ask("/v1/changes", "--max-time", "4")
            let lines = stream.body.split(separator: "\n").filter { !$0.isEmpty }
            #expect(lines.count == 1)
            let first = try APICoding.decoder.decode(ClusterChanges.self, from: Data(try #require(lines.first).utf8))
            #expect(
                first.machines == [Samples.vmStatus.visible(to: .reader)] && first.cluster?.cluster == "prod"
                    && first.events == Samples.events)
        }
    }
}

@Suite("Sealed sessions")
struct SessionSealTests {
    private let seal = SessionSeal(key: Array(0..<32))
    private let now = Date(timeIntervalSince1970: 1_800_000_000)
    private var claims: SessionClaims { SessionClaims(id: Samples.id, user: "anna", beganAt: Int64(now.timeIntervalSince1970 * 1_000)) }

    @Test("A cookie is read back, and ends")
    func life() throws {
        let cookie = try seal.cookie(for: claims)
        #expect(cookie.allSatisfy { $0.isLetter || $0.isNumber || "-_.".contains($0) })
        #expect(seal.claims(in: cookie, now: now) == claims)
        #expect(seal.claims(in: cookie, now: now + 13 * 3_600) == nil)
    }

    @Test("Nothing but the seal makes one")
    func forgery() throws {
        let cookie = try seal.cookie(for: claims)
        #expect(SessionSeal(key: Array(1...32)).claims(in: cookie, now: now) == nil)
        for index in cookie.indices {
            var changed = cookie
            changed.replaceSubrange(index...index, with: cookie[index] == "A" ? "B" : "A")
            // The last letter of a group has bits that mean nothing.
            if let read = seal.claims(in: changed, now: now) { #expect(read == claims) }
        }
        for text in ["", ".", "a.b", cookie + ".", "\(cookie).\(cookie)"] { #expect(seal.claims(in: text, now: now) == nil) }
    }

    @Test("A page's token is good for its session alone")
    func tokens() {
        let other = UUID()
        #expect(seal.isToken(seal.token(for: Samples.id), for: Samples.id))
        #expect(!seal.isToken(seal.token(for: Samples.id), for: other) && !seal.isToken("", for: other))
    }
}
