/// The settings of a source VM in a form that a test can change, and write in each file format.
struct SourceTree {
    var name: String
    var value = ""
    var children: [SourceTree] = []

    /// Parses `a=1(b=2 @c=3) d`. Values cannot contain spaces or parentheses.
    init(_ name: String, _ text: String) {
        var stack = [SourceTree(name: name)]
        for token in text.replacing("(", with: " ( ").replacing(")", with: " ) ").split(whereSeparator: \.isWhitespace) {
            switch token {
            case "(": stack.append(stack[stack.count - 1].children.removeLast())
            case ")":
                let complete = stack.removeLast()
                stack[stack.count - 1].children.append(complete)
            default:
                let parts = token.split(separator: "=", maxSplits: 1).map(String.init)
                stack[stack.count - 1].children.append(SourceTree(name: parts[0], value: parts.dropFirst().first ?? ""))
            }
        }
        self = stack[0]
    }

    private init(name: String, value: String = "") { (self.name, self.value) = (name, value) }

    /// Sets the value at a path, or removes the setting for nil. Of several settings with one name, the path follows the last.
    func setting(_ path: ArraySlice<String>, to value: String?) -> SourceTree {
        var copy = self
        guard let first = path.first else {
            copy.value = value ?? ""
            return copy
        }
        if !children.contains(where: { $0.name == first }) { copy.children.append(SourceTree(name: first)) }
        let index = copy.children.lastIndex { $0.name == first } ?? 0
        if path.count == 1, value == nil {
            copy.children.remove(at: index)
        } else {
            copy.children[index] = copy.children[index].setting(path.dropFirst(), to: value)
        }
        return copy
    }

    func has(_ path: ArraySlice<String>) -> Bool {
        path.isEmpty || children.last { $0.name == path.first }?.has(path.dropFirst()) == true
    }

    /// The same settings with names in uppercase.
    var uppercased: SourceTree {
        var copy = self
        (copy.name, copy.children) = (name.uppercased(), children.map(\.uppercased))
        return copy
    }

    var xml: String {
        let attributes = children.filter { $0.name.hasPrefix("@") }.map { " \($0.name.dropFirst())='\($0.value)'" }
        return "<\(name)\(attributes.joined())>\(value)\(children.filter { !$0.name.hasPrefix("@") }.map(\.xml).joined())</\(name)>"
    }

    var proxmox: String {
        children.map { option in
            let parts = (option.value.isEmpty ? [] : [option.value]) + option.children.map { "\($0.name)=\($0.value)" }
            return "\(option.name): \(parts.joined(separator: ","))\n"
        }.joined()
    }

    var vmx: String { children.map { "\($0.name) = \"\($0.value)\"\n" }.joined() }

    var json: String {
        guard !children.isEmpty else { return "\"\(value)\"" }
        let members = Set(children.map(\.name)).sorted().map { name in
            "\"\(name)\": [\(children.filter { $0.name == name }.map(\.json).joined(separator: ", "))]"
        }
        return "{\(members.joined(separator: ", "))}"
    }
}
