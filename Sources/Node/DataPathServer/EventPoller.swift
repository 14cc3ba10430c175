import CEpoll
import Foundation

/// A level-triggered epoll instance. Closing a descriptor removes it from the set.
final class EventPoller {
    private let descriptor: Int32
    private var ready = [cepoll_result](repeating: cepoll_result(), count: Int(CEPOLL_BATCH))
    private var readyCount = 0
    /// The result of the last wait, indexed by descriptor.
    private var results: [Int16] = []

    init() throws {
        descriptor = cepoll_create()
        guard descriptor >= 0 else { throw Self.failure("epoll_create") }
    }
    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Adds a descriptor or changes its events. Like poll(2), it ignores a negative descriptor.
    ///
    /// - Parameter registered: The events that the kernel has for the descriptor; nil for a new one.
    func watch(_ interest: pollfd, registered: inout Int16?) throws {
        guard interest.fd >= 0, interest.events != registered else { return }
        guard cepoll_watch(descriptor, interest.fd, interest.events, registered == nil) == 0 else { throw Self.failure("epoll_ctl") }
        registered = interest.events
        while results.count <= Int(interest.fd) { results.append(0) }
    }

    /// Adds a descriptor whose events never change.
    func watchInput(of other: Int32) throws {
        var registered: Int16?
        try watch(pollfd(fd: other, events: Int16(POLLIN), revents: 0), registered: &registered)
    }

    /// Removes a descriptor that stays open.
    func remove(_ other: Int32, registered: inout Int16?) throws {
        guard registered.take() != nil else { return }
        guard epoll_ctl(descriptor, EPOLL_CTL_DEL, other, nil) == 0 else { throw Self.failure("epoll_ctl") }
    }

    /// Waits until a descriptor of the set is ready.
    func wait(milliseconds: Int32) throws {
        for entry in ready[..<readyCount] { results[Int(entry.fd)] = 0 }
        var count = cepoll_wait(descriptor, &ready, milliseconds)
        // A process that was suspended must read what has arrived before it checks its timeouts.
        while count < 0, errno == EINTR { count = cepoll_wait(descriptor, &ready, 0) }
        guard count >= 0 else { throw Self.failure("epoll_wait") }
        readyCount = Int(count)
        for entry in ready[..<readyCount] { results[Int(entry.fd)] = entry.revents }
    }

    /// Also waits for a descriptor outside the set, and returns its events.
    func wait(milliseconds: Int32, alsoFor other: pollfd) throws -> Int16 {
        var both = [other, pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)]
        guard poll(&both, 2, milliseconds) >= 0 || errno == EINTR else { throw Self.failure("poll") }
        try wait(milliseconds: 0)
        return both[0].revents
    }

    /// The events that the last wait reported for a descriptor of the set.
    func events(of descriptor: Int32) -> Int16 { results.indices.contains(Int(descriptor)) ? results[Int(descriptor)] : 0 }

    private static func failure(_ call: String) -> DataPathServerError {
        let reason = String(cString: strerror(errno))
        return DataPathServerError("\(call) failed: \(reason).")
    }
}
