extension CreateMachineRequest {
    /// Paths on the nodes; images of the cluster's have names.
    public var hostFiles: Set<String> {
        let images = [image].compactMap(\.self) + (images ?? [:]).values
        return definition.hostFiles.union(images.filter { $0.hasPrefix("/") })
    }
}
