import ClusterModel
import Foundation
import Subprocess
import TestSupport

/// Chromium, driven by chromedriver. Both end with the test that needs them.
public enum Chromium {
    /// Starts a browser without a window on the screen.
    ///
    /// - Parameters:
    ///   - words: Where it runs: words that run the program that is named behind them, for instance in the network of a lab. chromedriver
    ///     itself stays here; the two speak through pipes.
    ///   - keys: Of servers to be trusted, each as the SHA-256 of its public key, base64. Others are visited, too, but Chromium keeps none of
    ///     their files and fetches each anew for every page.
    ///   - seconds: The most that all of `body` may take.
    public static func run<Result: Sendable>(
        by words: [String] = ["env"], trusting keys: [String] = [], seconds: Int, _ body: @Sendable (Browser) async throws -> Result
    ) async throws -> Result {
        let folder = try TemporaryPath.directory("browser")
        let program = try program(by: words, in: folder.path)

        var options = PlatformOptions()
        options.teardownSequence = [.send(signal: .terminate, allowedDurationToNextStep: .seconds(5))]
        // No program outlives its time, whatever becomes of the test: timeout(1) ends it, and passes on the signal that a teardown sends.
        // Chromium ends with chromedriver, when the pipe to it closes.
        return try await Subprocess.run(
            .name("timeout"), arguments: ["--kill-after=5", String(seconds), "chromedriver", "--port=0"],
            environment: .inherit.updating(["TMPDIR": folder.path]), platformOptions: options,
            input: .none, output: .sequence, error: .discarded
        ) { execution in
            guard let port = try await port(in: execution.standardOutput.strings()) else {
                throw BrowserError("chromedriver did not start. `Lab/setup.sh browser` installs the package chromium-driver.")
            }
            let result = try await body(Browser(WebDriver.open(port: port, capabilities(program: program, trusting: keys))))
            try execution.send(signal: .terminate)
            return result
        }.closureResult
    }

    /// chromedriver takes one program without words, so a script has them.
    private static func program(by words: [String], in folder: String) throws -> String {
        let file = folder + "/chromium"
        let quoted = (words + ["chromium"]).map { "'" + $0.replacing("'", with: #"'\''"#) + "'" }.joined(separator: " ")
        try "#!/bin/sh\nexec \(quoted) \"$@\"\n".write(toFile: file, atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: file)
        return file
    }

    /// "ChromeDriver was started successfully on port 40417."
    private static func port(in lines: some AsyncSequence<String, any Error>) async throws -> Int? {
        for try await line in lines {
            if let port = line.firstMatch(of: /successfully on port (\d+)/)?.1 { return Int(port) }
        }
        return nil
    }

    private static func capabilities(program: String, trusting keys: [String]) -> [String: JSONValue] {
        let arguments: [JSONValue] = [
            "--headless=new", "--remote-debugging-pipe", "--hide-scrollbars", "--disable-gpu",
            // The tests run as root, which Chromium's sandbox refuses.
            "--no-sandbox", .text("--ignore-certificate-errors-spki-list=" + keys.joined(separator: ",")),
        ]
        return [
            // A node shows a certificate that its cluster has signed.
            "acceptInsecureCerts": true,
            "goog:loggingPrefs": .object(["browser": "ALL"]),
            "goog:chromeOptions": .object(["binary": .text(program), "args": .list(arguments)]),
        ]
    }
}

/// What a person in front of the browser would complain about.
public struct BrowserError: Error, CustomStringConvertible {
    public var description: String
    init(_ description: String) { self.description = description }
}
