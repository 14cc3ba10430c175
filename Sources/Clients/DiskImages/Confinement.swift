import Processes

/// How programs run that read what strangers made: as nobody, without a way to write a file, and with memory for honest images only.
enum Confinement {
    static func process(_ program: String, _ arguments: [String], cacheBytes: UInt64 = 0) -> ChildProcess {
        .unprivileged(
            program, arguments, limits: ["--fsize=0", "--as=\((2 << 30) + cacheBytes)"],
            environment: ["PATH": "/usr/bin:/bin", "LC_ALL": "C"])
    }
}
