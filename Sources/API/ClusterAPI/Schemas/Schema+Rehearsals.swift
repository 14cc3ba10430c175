import ClusterModel

extension RehearsalName: Described { public static var schema: Schema { .operatorName } }
extension Weekday: Described {}
extension RehearsalPhase: Described {}
extension RehearsalVerdict: Described {}

extension RehearsalSchedule: Described {
    public static var notes: [String: Note] {
        [
            "weekday": "Absent for every day.", "minute": "Start time in minutes after midnight.",
            "timeZone": "IANA name of the time zone. An empty name selects the time zone of the node.",
        ]
    }
}
extension RehearsalStatus: Described {
    public static var notes: [String: Note] {
        [
            "result": "Last rehearsal that passed or failed.", "completedAt": "Time of the result.",
            "nextAt": "Earliest start of the next rehearsal. Absent while one is in progress.",
            "task": "Task ID of the rehearsal in progress.", "abortReason": "Why the last rehearsal ended without a result.",
            "waitReason": "Why a rehearsal that is due cannot start.",
        ]
    }
}
extension RehearsalResult: Described {
    public static var notes: [String: Note] {
        [
            "id": "Task ID of the rehearsal.", "copySeconds": "Time to copy the disks. It is not part of the recovery time.",
            "recoverySeconds": "Time from the first start until all VMs were ready. Absent if the rehearsal failed.",
            "problem": "Why the rehearsal failed. Absent if it passed.",
        ]
    }
}
extension RehearsedVM: Described {
    public static var notes: [String: Note] {
        [
            "dataLossSeconds": "Age of the tested recovery point.",
            "recoverySeconds": "Time from the first start of the rehearsal until this guest responded. Absent if the VM is not verified.",
            "problem": "Why the VM is not verified. Only the first 20 such VMs have it.",
        ]
    }
}
