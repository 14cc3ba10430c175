import Foundation

/// Debian's xterm comes as CommonJS modules; browsers get them as one script, each module a function below its path in the package.
enum XTermScript {
    /// - Parameter folder: `lib` of the package `node-xterm`.
    /// - Returns: nil where the package is not installed.
    static func make(from folder: String) -> [UInt8]? {
        guard let files = FileManager.default.enumerator(atPath: folder + "/.")?.compactMap({ $0 as? String }) else { return nil }
        let modules = files.filter { $0.hasSuffix(".js") && !$0.hasSuffix(".test.js") && !$0.hasPrefix("addons/") }.sorted()
        guard modules.contains("public/Terminal.js") else { return nil }
        var script = "'use strict';const xtermModules={};\n"
        for module in modules {
            guard let text = try? String(contentsOfFile: folder + "/" + module, encoding: .utf8) else { return nil }
            // Names of files of a package: nothing in them needs an escape.
            script += "xtermModules['/\(module.dropLast(3))']=function(exports,require,module){\n\(text)\n};\n"
        }
        return Array(script.utf8)
    }
}
