import ClusterModel

extension RehearsalName: Described { public static var schema: Schema { .operatorName } }
extension Weekday: Described {}
extension RehearsalPhase: Described {}
extension RehearsalVerdict: Described {}
extension RehearsalSchedule: Described {}
extension RehearsalStatus: Described {}
extension RehearsalResult: Described {}
extension RehearsedVM: Described {}
