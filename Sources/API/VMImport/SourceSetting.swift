import ClusterModel

/// One setting of a source VM, with the settings below it: an XML element or attribute, a key, or a property.
///
/// Readers access the source only through this type. A reader *takes* a setting that it carries over, and reports one that it changes.
/// ``SettingCatalog`` then lists all other settings in the preview, so an unknown key or value cannot be lost silently (decision 0098).
/// Names and keywords are not case-sensitive. The name of an XML attribute starts with `@`.
final class SourceSetting {
    let name: String
    /// nil if the value is empty. Reading it does not take the setting.
    let value: String?
    /// Distinguishes settings with the same name in the preview, such as `vda` for a disk.
    var label: String?
    /// Overrides the catalog for this setting, if it is not taken.
    var category: SettingCatalog.Entry?
    private(set) var children: [SourceSetting] = []
    /// Whether the value is carried over or reported.
    private(set) var isTaken = false
    /// Whether this setting, or one below it, is taken.
    private(set) var isPartlyTaken = false
    private var childrenByName: [String: [SourceSetting]] = [:]
    private weak var parent: SourceSetting?

    init(_ name: String, _ value: String? = nil) {
        self.name = name
        self.value = value?.isEmpty == false ? value : nil
    }

    convenience init(_ element: MarkupElement) {
        self.init(element.name, element.text)
        for (name, value) in element.attributes.sorted(by: { $0.key < $1.key }) { add(SourceSetting("@" + name, value)) }
        for child in element.children { add(SourceSetting(child)) }
    }

    @discardableResult
    func add(_ child: SourceSetting) -> SourceSetting {
        child.parent = self
        children.append(child)
        childrenByName[child.name.lowercased(), default: []].append(child)
        return child
    }

    // MARK: Reading

    /// The first setting at a path such as `os/type/@arch`.
    subscript(path: String) -> SourceSetting? { path.split(separator: "/").reduce(self) { $0?.all(String($1)).first } }

    func all(_ name: String) -> [SourceSetting] { childrenByName[name.lowercased()] ?? [] }

    /// The value in lowercase.
    var word: String? { value?.lowercased() }

    /// The value as a Boolean; nil for other values.
    var flag: Bool? { Self.flags[word ?? ""] }
    private static let flags = ["1": true, "yes": true, "true": true, "on": true, "0": false, "no": false, "false": false, "off": false]

    /// The path below the root, such as `devices/disk[vda]/serial`.
    var key: String {
        let own = label.map { "\(name)[\($0)]" } ?? name
        guard let parent, parent.parent != nil else { return own }
        return parent.key + "/" + own
    }

    // MARK: Taking

    /// Takes the value, but not the settings below it.
    @discardableResult
    func take() -> String? {
        isTaken = true
        for setting in sequence(first: self, next: \.parent) { setting.isPartlyTaken = true }
        return value
    }

    /// Takes the value only if it can be parsed. The preview lists any other value as dropped.
    func take<Value>(_ parse: (String) -> Value?) -> Value? {
        guard let parsed = value.flatMap(parse) else { return nil }
        take()
        return parsed
    }

    /// Takes the value only if it is one of these lowercase keywords, and returns that keyword.
    @discardableResult
    func take(oneOf words: String...) -> String? { take { text in words.first { $0 == text.lowercased() } } }

    func takeFlag() -> Bool? { take { _ in flag } }

    func takeMACAddress() -> String? { take { MACAddress(anyForm: $0) == nil ? nil : $0 } }

    func takeNumber() -> Int? { take { Int($0) } }

    /// Takes the setting and all settings below it.
    @discardableResult
    func takeAll() -> String? {
        for child in children { child.takeAll() }
        return take()
    }
}
