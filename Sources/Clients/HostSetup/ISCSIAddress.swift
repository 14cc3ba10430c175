import Foundation

/// The text forms of iSCSI portals and target names.
public enum ISCSIAddress {
    /// Adds the standard port to a portal that has none.
    public static func withPort(_ portal: String) -> String {
        // An IPv6 address contains colons, so it needs brackets before a port.
        if portal.hasPrefix("[") { return portal.hasSuffix("]") ? portal + ":3260" : portal }
        let colons = portal.count { $0 == ":" }
        return colons == 0 ? portal + ":3260" : colons == 1 ? portal : "[\(portal)]:3260"
    }

    /// Checks a portal from a request, and returns it with its port.
    public static func portal(_ text: String) throws(SetupError) -> String {
        let portal = withPort(text)
        let match = portal.wholeMatch(of: /(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|\[[0-9A-Fa-f:.]{2,45}\]):([0-9]{1,5})/)
        guard let port = match.flatMap({ UInt16($0.1) }), port > 0 else {
            throw SetupError(
                message: "The portal is not valid. Enter the address of the storage array, such as 10.74.0.100 or 10.74.0.100:3260.")
        }
        return portal
    }

    /// Whether the text is a target name (RFC 7143, section 4.2.7). Such a name is safe as an argument and as a directory name.
    public static func isName(_ text: String) -> Bool { text.wholeMatch(of: /(?:iqn|eui|naa)\.[A-Za-z0-9.:_-]{1,219}/) != nil }

    /// Returns the distinct target names in the output of a discovery, whose lines have the form `PORTAL,GROUP NAME`.
    static func targets(inDiscovery output: String) -> [String] {
        let names = output.split(whereSeparator: \.isNewline).compactMap { $0.split(separator: " ").last.map(String.init) }
        return Set(names.filter(isName)).sorted()
    }
}
