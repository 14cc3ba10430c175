import ClusterModel
import Foundation

/// A request as its handler receives it. The server has already checked the access rules of the endpoint.
public struct APICall<Body: Sendable>: Sendable {
    /// The endpoint that was called.
    public let endpoint: EndpointDescription
    /// The values of the path parameters, in order.
    public let parameters: [String]
    /// The decoded request body.
    public var body: Body
    /// nil for root, for an administrator's certificate and for other nodes, including requests that they forward.
    public let user: APIUser?
    /// The revision that the changed settings must have; nil for an unconditional change.
    public var revision: Revision?

    /// Creates a call with one value for each path parameter of the endpoint.
    public init(_ endpoint: EndpointDescription, _ parameters: [String], body: Body, user: APIUser? = nil, revision: Revision? = nil) {
        self.endpoint = endpoint
        self.parameters = parameters
        self.body = body
        self.user = user
        self.revision = revision
    }

    /// Returns a path parameter as it was sent. Percent escapes are not decoded, because no name or UUID contains one.
    public func text(_ parameter: String) -> String { zip(endpoint.parameters, parameters).first { $0.0 == parameter }?.1 ?? "" }

    /// Returns a path parameter as the name of a VM, node, user or other object.
    public func name<Name: OperatorName>(_ parameter: String = "name") throws(APIError) -> Name {
        let text = text(parameter)
        let name: Name
        do { name = try Name(text) } catch { throw APIError(.invalid, error.description) }
        // The server has replaced each valid name with its identifier, so this text has a bad escape or a forbidden character.
        guard name.rawValue == text || !(name is any DerivedName) else {
            throw APIError(.invalid, InvalidName(noun: Name.noun, text: text, rule: DisplayName.rule).description)
        }
        return name
    }

    /// Returns a path parameter as a UUID.
    public func uuid(_ parameter: String) throws(APIError) -> UUID {
        let text = text(parameter)
        guard let value = UUID(uuidString: text) else { throw APIError(.invalid, "\"\(text)\" is not a valid UUID.") }
        return value
    }

    /// Returns a path parameter as an integer.
    public func number(_ parameter: String) throws(APIError) -> UInt64 {
        let text = text(parameter)
        guard let value = UInt64(text) else { throw APIError(.invalid, "\"\(text)\" is not a valid number. Use an integer of 0 or more.") }
        return value
    }

    /// Returns the same call with another body.
    public func with<Other>(body: Other) -> APICall<Other> {
        APICall<Other>(endpoint, parameters, body: body, user: user, revision: revision)
    }
}

/// A user who is signed in or has presented an API token.
public struct APIUser: Sendable {
    /// The user's name.
    public let name: UserName
    /// The role of the session or token.
    public let role: UserRole
    /// The VMs that the user can access; nil if the role is not limited by tags.
    public let sight: MachineSight?

    /// Describes an authenticated user.
    public init(name: UserName, role: UserRole, sight: MachineSight?) {
        self.name = name
        self.role = role
        self.sight = sight
    }
}
