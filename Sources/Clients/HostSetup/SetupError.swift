/// A step of the host setup failed. The message states the cause and the remedy.
public struct SetupError: Error, CustomStringConvertible {
    public let message: String
    public var description: String { message }
}
