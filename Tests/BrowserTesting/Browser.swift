import ClusterModel
import Executors
import Foundation
import TestSupport

/// A page in Chromium, used as a person uses it: things are found by what they are and what they are called.
///
/// Each step waits until it can be done, at most ``patience``.
public struct Browser: Sendable {
    public static let patience = Duration.seconds(30)
    private static let pause = Duration.milliseconds(30)

    let driver: WebDriver
    init(_ driver: WebDriver) { self.driver = driver }

    /// What a control is.
    public enum Kind: String, Sendable {
        case button, link, field, checkbox, radio, list, option, heading, menuItem
    }

    /// Returns when the page, or another part of the one that is open, had the time to be drawn once.
    public func open(_ address: String) async throws {
        try await driver.order("/url", ["url": .text(address)])
        let _: JSONValue = try await value("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(null))))")
    }

    // MARK: Acting

    /// - Parameter name: What it is called, or how that begins.
    public func click(_ kind: Kind, _ name: String, within limit: Duration = patience) async throws {
        try await use(kind, name, within: limit) { try await click($0) }
    }

    /// Opens the context menu of a control.
    public func rightClick(_ kind: Kind, _ name: String) async throws {
        try await use(kind, name) { element in
            let origin = JSONValue.object([ElementReference.CodingKeys.id.rawValue: .text(element.id)])
            let move = JSONValue.object(["type": "pointerMove", "origin": origin, "x": .integer(0), "y": .integer(0)])
            let click = ["pointerDown", "pointerUp"].map { JSONValue.object(["type": .text($0), "button": .integer(2)]) }
            let mouse = JSONValue.object(["type": "pointer", "id": "mouse", "actions": .list([move] + click)])
            try await driver.order("/actions", ["actions": .list([mouse])])
        }
    }

    /// Writes into a field, in the place of what is there.
    public func write(_ text: String, into name: String) async throws {
        try await use(.field, name) { field in
            try await click(field)
            try await press("a", with: .control)
            // An empty text only deletes.
            if text.isEmpty { try await press(.delete) } else { try await type(text) }
        }
    }

    /// Chooses a file of this host.
    public func give(file path: String, to name: String) async throws {
        try await use(.field, name) { try await driver.order("/element/\($0.id)/value", ["text": .text(path)]) }
    }

    /// Selects an option of a list. Waits for the option, because many lists fill as the cluster's state arrives.
    public func choose(_ option: String, from name: String) async throws {
        let offers = "[...find('list', arguments[0])?.options ?? []].some(option => squeezed(option.textContent).startsWith(arguments[1]))"
        // If the wait expires, the code below reports whether the list or the option is missing.
        _ = try await eventually { try await value(offers, [.text(name), .text(option)]) }
        try await use(.list, name) { list in
            let found: ElementReference? = try await value(
                "[...arguments[0].options].find(option => squeezed(option.textContent).startsWith(arguments[1])) ?? null",
                [.object([ElementReference.CodingKeys.id.rawValue: .text(list.id)]), .text(option)])
            guard let found else { throw BrowserError("\"\(name)\" has no \"\(option)\".") }
            try await click(found)
        }
    }

    /// Keys that have no character (W3C WebDriver, 17.4.2).
    public enum Key: String, Sendable {
        case control = "\u{E009}"
        case delete = "\u{E017}"
        case down = "\u{E015}"
        case enter = "\u{E007}"
        case escape = "\u{E00C}"
        case f6 = "\u{E036}"
        case tab = "\u{E004}"
    }

    public func press(_ key: Key, with modifier: Key? = nil) async throws { try await press(key.rawValue, with: modifier) }

    public func press(_ key: String, with modifier: Key? = nil) async throws {
        let keys = [modifier?.rawValue, key].compactMap { $0 }
        try await perform(keys.map { ("keyDown", $0) } + keys.reversed().map { ("keyUp", $0) })
    }

    /// Key by key, to whatever has the focus.
    public func type(_ text: String) async throws { try await perform(text.flatMap { [("keyDown", String($0)), ("keyUp", String($0))] }) }

    /// Presses Tab until a control has the focus.
    public func tab(to name: String) async throws {
        let mostSteps = 60
        for _ in 0..<mostSteps {
            if try await value("nameOf(document.activeElement) === arguments[0]", [.text(name)]) { return }
            try await press(.tab)
        }
        throw BrowserError("Tab does not lead to \"\(name)\".")
    }

    private func perform(_ actions: [(type: String, key: String)]) async throws {
        let steps = actions.map { JSONValue.object(["type": .text($0.type), "value": .text($0.key)]) }
        try await driver.order(
            "/actions", ["actions": .list([.object(["type": "key", "id": "keyboard", "actions": .list(steps)])])])
    }

    private func click(_ element: ElementReference) async throws { try await driver.order("/element/\(element.id)/click") }

    /// Does something with a control as soon as it is there and can be used. The page may be drawn anew just then.
    private func use(
        _ kind: Kind, _ name: String, within limit: Duration = patience, _ body: (ElementReference) async throws -> Void
    ) async throws {
        let transient = ["stale element reference", "element click intercepted", "element not interactable"]
        let isDone = try await eventually(within: limit) {
            let element: ElementReference? = try await value("usable(...arguments)", [.text(kind.rawValue), .text(name)])
            guard let element else { return false }
            do { try await body(element) } catch let error as WebDriverError where transient.contains(error.error) { return false }
            return true
        }
        if isDone { return }
        let names: String = try await value("names(...arguments)", [.text(kind.rawValue)])
        throw BrowserError("There is no \(kind.rawValue) \"\(name)\" that can be used. There are: \(names)")
    }

    // MARK: Looking

    /// Waits until the page, or the dialog in front of it, shows a text.
    public func see(_ text: String, within limit: Duration = patience) async throws {
        if try await eventually(within: limit, { try await value("shows(...arguments)", [.text(text)]) }) { return }
        let shown: String = try await value("squeezed(document.body.innerText).slice(0, 3000)")
        throw BrowserError("\"\(text)\" is not shown after \(limit). The page says: \(shown)")
    }

    /// Waits until a row of a table shows all of these texts.
    public func see(row texts: String...) async throws {
        let isShown = try await eventually { try await value("rows(arguments).length > 0", texts.map { .text($0) }) }
        if isShown { return }
        let all: [String] = try await value("rows([])")
        throw BrowserError("No row shows \(texts.joined(separator: ", ")). There are:\n\(all.prefix(60).joined(separator: "\n"))")
    }

    public func sees(_ kind: Kind, _ name: String) async throws -> Bool {
        try await value("find(...arguments) !== null", [.text(kind.rawValue), .text(name)])
    }

    /// Waits until an expression of JavaScript is true.
    public func wait(until what: String, within limit: Duration = patience, _ expression: String) async throws {
        if try await eventually(within: limit, { try await value("Boolean(\(expression))") }) { return }
        throw BrowserError("Not so after \(limit): \(what).")
    }

    /// What an expression of JavaScript is in the page. It can use the functions of `page.js`; a promise is waited for.
    public func value<Value: Decodable>(_ expression: String, _ arguments: [JSONValue] = []) async throws -> Value {
        let script = try Self.functions.get() + "\nreturn " + expression
        return try await driver.post("/execute/sync", ["script": .text(script), "args": .list(arguments)])
    }

    private static let functions = Result {
        try String(contentsOf: Checkout.url("Tests/BrowserTesting/page.js"), encoding: .utf8)
    }

    private func eventually(within limit: Duration = patience, _ isSo: () async throws -> Bool) async throws -> Bool {
        let isMet = try await poll(within: limit, every: Self.pause, until: isSo)
        try Task.checkCancellation()
        return isMet
    }
}
