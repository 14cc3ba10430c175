import CLocalDisk
import Foundation
import Synchronization

/// Passes values from any thread to one thread that polls a descriptor.
public final class CompletionQueue<Element: Sendable>: Sendable {
    /// Becomes readable when an element arrives.
    public let descriptor: Int32
    private let elements = Mutex<[Element]>([])

    public init() throws(EmulatedDiskError) {
        let event = clocal_event()
        guard event >= 0 else { throw EmulatedDiskError(cannot: "create an eventfd") }
        descriptor = event
    }
    deinit { close(descriptor) }

    public func post(_ element: Element) {
        let isFirst = elements.withLock {
            $0.append(element)
            return $0.count == 1
        }
        var one: UInt64 = 1
        // The write fails only if the counter is full, and then the descriptor is readable.
        if isFirst { _ = write(descriptor, &one, 8) }
    }

    /// Removes and returns all elements, in their order.
    ///
    /// - Parameter isReadable: Whether the last poll reported the descriptor.
    public func drain(isReadable: Bool) -> [Element] {
        var count: UInt64 = 0
        if isReadable { _ = read(descriptor, &count, 8) }
        return elements.withLock { exchange(&$0, with: []) }
    }
}
