import Testing

@testable import NodeServer

@Suite("The HTTP listener")
struct HTTPListenerTests {
    @Test("The Date header has the format of the example in RFC 9110")
    func date() { #expect(HTTPListener.httpDate(784_111_777) == "Sun, 06 Nov 1994 08:49:37 GMT") }
}
