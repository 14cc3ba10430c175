import ClusterModel

extension VMDefinition: Described {
    public static var notes: [String: Note] { Note.all(of: VMSettings.vm, minimums: ["memoryMiB": 1, "vcpus": 1]) }
}
extension VMDisk: Described {
    public static var notes: [String: Note] {
        var notes = Note.all(of: VMSettings.disk, minimums: ["iopsLimit": 10])
        notes["byteCount"] = "A multiple of 1 MiB. For a new disk with a source image, 0 selects the size of the image."
        return notes
    }
}
extension VMInterface: Described {
    public static var notes: [String: Note] { Note.all(of: VMSettings.adapter, minimums: ["queues": 1]) }
}
extension CloudInit: Described { public static var notes: [String: Note] { Note.all(of: VMSettings.cloudInit) } }
extension CDROMDrive: Described {}

extension VMSettingTable: Described, OfNoOtherMachine {}
extension SettingInfo: Described {}
extension SettingInfo.Effect: Described {}
extension SettingType: Described {}

extension Note {
    /// The notes of a section of the settings table, by JSON name.
    fileprivate static func all<Root>(of settings: [Setting<Root>], minimums: [String: Int64] = [:]) -> [String: Note] {
        settings.reduce(into: [:]) { notes, setting in
            let info = setting.info
            var note = Note(stringLiteral: info.description)
            // A property that JSON requires has no default there.
            if setting.storage.isOptional, let absent = info.absentValue ?? info.defaultNote {
                note.text = "\(info.description) Default: \(absent)."
            }
            note.schema = minimums[info.property].map { .integer(minimum: $0) }
            notes[info.property] = note
        }
    }
}
