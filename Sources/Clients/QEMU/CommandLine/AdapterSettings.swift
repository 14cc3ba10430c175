public import ClusterModel

/// How the network adapters of one VM are built on this host, at its start and when one is hot-plugged.
public struct AdapterSettings: Hashable, Sendable {
    let layout: HardwareLayout
    let usesVhostNet: Bool
    let disabledFeatures: [String]

    /// - Parameter disabledFeatures: See ``QEMUFacts/kernelNetworkFeatures``.
    public init(layout: HardwareLayout, acceleration: Acceleration, vhostNet: VhostNet, disabledFeatures: [String]) {
        self.layout = layout
        self.disabledFeatures = disabledFeatures
        // Under TCG the notifications between guest and kernel pass through QEMU anyway.
        usesVhostNet = acceleration == .kvm && vhostNet.supports(layout)
    }
}
