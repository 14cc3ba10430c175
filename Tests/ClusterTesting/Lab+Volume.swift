import Lab
import Testing

extension Lab {
    /// Whether the SAN's backing file of the volume `csv1` contains a text.
    func volumeContains(_ text: String) async throws -> Bool {
        let result = try await san.exec(["grep", "-qF", text, backingFile(lun: 2)], seconds: 240)
        try #require(result.code <= 1, "\(result.errors)")
        return result.isSuccess
    }
}
