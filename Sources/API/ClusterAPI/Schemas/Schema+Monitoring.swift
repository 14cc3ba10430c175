import ClusterModel

extension NodeLoad: Described {}
extension MachineLoad: Described {}
extension MetricsPage: Described { public static var schema: Schema { .text() } }
