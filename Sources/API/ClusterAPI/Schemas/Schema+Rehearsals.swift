import ClusterModel

extension RehearsalName: Described { public static var schema: Schema { .operatorName } }
extension Weekday: Described {}
extension RehearsalPhase: Described {}
extension RehearsalSchedule: Described {}
extension RehearsalResult: Described {}
extension RehearsedVM: Described {}
