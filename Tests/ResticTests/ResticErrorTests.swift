import Testing

@testable import Restic

/// The samples are shortened output of restic 0.14.0 and 0.18.0.
@Suite("Errors of restic")
struct ResticErrorTests {
    private let bucket = "s3:https://s3.example.org/backups"

    @Test(
        "A JSON error has the same message and kind as a plain one",
        arguments: [
            ("Fatal: wrong password or no key found", ResticError.Kind.wrongKey, "different key"),
            ("Fatal: unable to save snapshot: write r/data/ec: no space left on device", .other, "Free space"),
            ("Fatal: repository does not exist\nIs there a repository at the following location?\n/r", .noRepository, "mount it"),
            ("Warning: at least one source file could not be read", .other, "could not be read"),
        ])
    func json(message: String, kind: ResticError.Kind, expected: String) {
        let json = #"{"message_type":"exit_error","code":1,"message":"\#(message.replacing("\n", with: "\\n"))"}"#
        let errors = [message, json].map { ResticError(1, output: "", errors: $0 + "\n", location: "/r") }
        #expect(errors[0].description == errors[1].description)
        #expect(errors.allSatisfy { $0.kind == kind && $0.description.contains(expected) })
    }

    @Test(
        "Repeated attempts to open a repository are classified like an immediate failure",
        arguments: [
            ("The specified bucket does not exist", ResticError.Kind.noRepository, "bucket does not exist"),
            ("The request signature we calculated does not match", .other, "rejected the login"),
            ("Access Denied.", .other, "rejected the login"),
            ("The authorization header is malformed; the region is wrong", .other, "--region"),
            ("proxyconnect tcp: dial tcp 127.0.0.1:9009: connect: connection refused", .other, "is not reachable"),
            ("<?xml version=\"1.0\" ?>\n<html>\n<head><title>407 Proxy Authentication Required</title></head>", .other, "--proxy-user"),
        ])
    func opening(cause: String, kind: ResticError.Kind, expected: String) {
        let fatal = "Fatal: unable to open config file: Stat: \(cause)\nIs there a repository at the following location?\n"
        let retry = "Stat(<config/>) returned error, retrying after 1.164887958s: Stat: \(cause)\n"
        let retries = String(repeating: retry, count: 3)
        #expect(ResticDiagnostics(retries).cannotOpenRepository && !ResticDiagnostics(retry).cannotOpenRepository)
        for (status, text) in [(1, fatal), (nil, retries)] as [(Int32?, String)] {
            let error = ResticError(status, output: "", errors: text, location: bucket, proxy: "http://proxy")
            #expect(error.kind == kind && error.description.contains(expected), "\(error)")
        }
    }

    @Test("A full server is reported after six failed locks, and not as a missing repository")
    func fullServer() {
        let retry = "Save(<lock/fd4bfff831>) returned error, retrying after 4.3s: unexpected HTTP response (500)\n"
        let retries = String(repeating: retry, count: 6)
        #expect(ResticDiagnostics(retries).cannotWriteLock && !ResticDiagnostics(retry).cannotWriteLock)
        let error = ResticError(nil, output: "", errors: retries, location: "rest:http://server/")
        #expect(error.kind == .other && error.description.contains("(500). Check its free space"), "\(error)")
    }

    @Test("Credentials in URLs are removed")
    func credentials() {
        let error = ResticError(1, output: "", errors: "Fatal: http://anna:pine%2Dcone@proxy:3128", location: bucket)
        #expect(error.description.hasSuffix(": http://proxy:3128"))
    }
}
