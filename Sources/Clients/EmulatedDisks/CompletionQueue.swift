import CLocalDisk
import Foundation
import Synchronization

/// Passes values from any thread to one thread that polls a descriptor.
public final class CompletionQueue<Element: Sendable>: Sendable {
    /// Becomes readable when an element arrives.
    public let descriptor: Int32
    /// While `isSignaled` is set, the polling thread finds new elements without another write to the descriptor.
    private let state = Mutex<(elements: [Element], isSignaled: Bool)>(([], false))

    public init() throws(EmulatedDiskError) {
        let event = clocal_event()
        guard event >= 0 else { throw EmulatedDiskError(cannot: "create an eventfd") }
        descriptor = event
    }
    deinit { close(descriptor) }

    public func post(_ element: Element) {
        let isFirst = state.withLock {
            $0.elements.append(element)
            return !exchange(&$0.isSignaled, with: true)
        }
        var one: UInt64 = 1
        // The write fails only if the counter is full, and then the descriptor is readable.
        if isFirst { _ = write(descriptor, &one, 8) }
    }

    /// Removes and returns all elements, in their order.
    ///
    /// - Parameters:
    ///   - isReadable: Whether the last poll reported the descriptor.
    ///   - collect: Runs after the descriptor was read. The result includes the elements that it posts.
    public func drain(isReadable: Bool, collect: () -> Void) -> [Element] {
        if isReadable {
            var count: UInt64 = 0
            state.withLock { $0.isSignaled = true }
            _ = read(descriptor, &count, 8)
            collect()
        }
        return state.withLock { exchange(&$0, with: ([], false)).elements }
    }
}
