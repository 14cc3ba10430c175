/// How long a guest runs between two checkpoints (decision 0124).
public enum CheckpointInterval {
    /// A shorter time slows the guest down, and a longer one delays its replies.
    public static let limits: ClosedRange<Duration> = Duration.milliseconds(40)...Duration.milliseconds(250)

    /// Returns three times the last pause within the ``limits``, so that the guest runs for three quarters of the time.
    public static func runTime(afterPause pause: Duration) -> Duration { min(max(pause * 3, limits.lowerBound), limits.upperBound) }
}
