import ClusterModel

extension DeviceMappingName: Described {
    /// A name is text in JSON.
    public static var schema: Schema { .operatorName }
}
extension DeviceKind: Described {
    /// The schema `DeviceKind` describes ``VMDevice/Kind``.
    public static var schemaName: String? { "HostDeviceKind" }
}
extension DeviceIdentity: Described {}
extension DeviceEntry: Described {}
extension DeviceMapping: Described {}
extension HostDevice: Described {}
extension AssignedDevice: Described {}
