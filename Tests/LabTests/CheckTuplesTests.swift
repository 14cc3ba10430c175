import Foundation
import Lab
import LabTesting
import Processes
import Testing

/// What `Lab/check-tuples.sh` finds, and what it lets pass. Without the check these tuples show only as crashes of release builds.
struct CheckTuplesTests {
    /// The call, in two parts: this file is checked too.
    private static let call = "try " + "await ask()"

    @Test(
        "A tuple that a release build breaks is found, however it is written",
        arguments: [
            (1, "group.addTask { do { return (name, .success(CALL)) } catch { return (name, .failure(error)) } }"),
            (
                4,
                """
                group.addTask {
                    do throws(Failure) {
                        let url = "http://\\(name == "}" ? "(" : name)"  // a quote " and a bracket (
                        return (
                            name,
                            CALL
                        )
                    } catch {
                        return (name, nil)
                    }
                }
                """
            ),
            (1, "Task { do { return (1, (name, CALL), 2) } catch { log(error) }; return (0, (name, nil), 0) }"),
        ])
    func found(line: Int, source: String) async throws { #expect(try await check(source).contains(".swift:\(line): error: ")) }

    @Test(
        "What is right in a release build passes",
        arguments: [
            "let r: R; do { r = .success(CALL) } catch { r = .failure(error) }; return (name, r)",
            "do { let reply = CALL; return (name, reply) } catch { return (name, nil) }",
            "do { return (CALL, name) } catch { return (nil, name) }",
            "do { return Answer(name: name, reply: CALL) } catch { return Answer(name: name, reply: nil) }",
            "group.addTask { (name, CALL) }",
            "// do { return (name, CALL) } catch { return (name, nil) }",
        ])
    func passes(source: String) async throws { #expect(try await check(source).isEmpty) }

    /// - Returns: What the check says of a file with this text.
    private func check(_ source: String) async throws -> String {
        let file = TemporaryPath("tuples.swift")
        try source.replacing("CALL", with: Self.call).write(toFile: file.path, atomically: true, encoding: .utf8)
        let result = try await runProgram([LabTools.find().scripts + "/check-tuples.sh", file.path])
        #expect(result.exitCode == (result.output.isEmpty ? 0 : 1))
        return result.output
    }
}
