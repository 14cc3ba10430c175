/// The volume and the clients of the guest in a ``CheckpointStorm``. Each method returns the violation that it finds, if any.
///
/// The guest is not deterministic: each of its steps creates a state with a new ID, so two instances never produce the same output.
struct OutsideWorld: Sendable {
    /// One step of the guest. It writes its new state to the volume, and then sends a frame that acknowledges the write.
    struct Output: Sendable {
        let state: Int
        let previousState: Int
    }

    /// The newest state on the volume, from which a guest boots.
    private(set) var durableState = 0
    private var writtenStates: Set<Int> = []
    private var lastState = 0
    private var lastInstance = 0

    /// Numbers a boot or a takeover. From now on, no earlier instance may release output.
    mutating func beginInstance() -> Int {
        lastInstance += 1
        return lastInstance
    }

    mutating func step(from state: Int) -> Output {
        lastState += 1
        return Output(state: lastState, previousState: state)
    }

    /// A replay can repeat a write.
    mutating func write(_ output: Output, by instance: Int) -> String? {
        guard instance == lastInstance else { return "two instances release output" }
        guard writtenStates.insert(output.state).inserted else { return nil }
        guard output.previousState == durableState else { return "a write continues another history than that of the volume" }
        durableState = output.state
        return nil
    }

    func send(_ output: Output, by instance: Int) -> String? {
        guard instance == lastInstance else { return "two instances release output" }
        return writtenStates.contains(output.state) ? nil : "a frame acknowledges a write that is not on the volume"
    }

    /// Every released frame has its write on the volume, so a guest that matches the volume also matches its clients.
    func resume(at state: Int) -> String? {
        guard state != durableState else { return nil }
        return writtenStates.contains(state) || state < durableState
            ? "the guest continues from a stale checkpoint" : "the guest continues without its last writes"
    }
}
