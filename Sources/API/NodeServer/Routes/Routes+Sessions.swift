import ClusterAPI
import ClusterModel
import HTTPTypes
import Hummingbird
import HummingbirdCore
import NIOCore

/// Signing in with a browser. Elsewhere than at the console nobody may call these.
extension Routes {
    private func requireSessions() throws(APIError) -> ConsoleSessions {
        guard let sessions else {
            throw APIError(.refused, "Sessions are available only to browsers, on the web console port of this node.")
        }
        return sessions
    }

    func addSessionRoutes(to router: Router<APIContext>) {
        register(Endpoints.session.description, router) { request, _ in
            try .json(try await requireSessions().session(for: request.head))
        }
        /// What begins a session: its cookie comes with the answer.
        func begin<Body: Described>(
            _ endpoint: Endpoint<Body, ConsoleSession>,
            _ answer: @escaping @Sendable (Body, Request, RequestScope) async throws -> (session: ConsoleSession, cookie: String)
        ) {
            register(endpoint.description, router) { request, scope in
                let body = try await request.decode(Body.self, upTo: (endpoint.description.maxRequestBytes, limits.body), isStrict: true)
                let signedIn = try await answer(body, request, scope)
                var response = try Response.json(signedIn.session)
                response.headers[.setCookie] = signedIn.cookie
                return response
            }
        }
        begin(Endpoints.signIn) { body, request, scope in
            let signedIn: (session: ConsoleSession, cookie: String)
            do throws(APIError) { signedIn = try await requireSessions().signIn(body, request.head, from: scope.address) } catch {
                if [ConsoleSessions.wrong, ConsoleSessions.wrongCode].contains(error) {
                    trail.refused(body.user, from: scope.address, scope.logger)
                }
                throw error
            }
            trail.signedIn(signedIn.session.user, from: scope.address, scope.logger)
            return signedIn
        }
        begin(Endpoints.continueSession) { body, request, scope in
            let signedIn = try await requireSessions().goOn(body, request.head)
            trail.signedIn(signedIn.0.user, from: scope.address, scope.logger)
            return signedIn
        }
        begin(Endpoints.changePassword) { body, request, scope in
            try await requireSessions().changePassword(body, request.head, from: scope.address)
        }
        register(Endpoints.setOwnSecondFactor.description, router) { request, scope in
            let body: OwnSecondFactorRequest = try await self.body(of: request, for: Endpoints.setOwnSecondFactor.description, from: scope)
            // Who lacks one is no more than a visitor elsewhere.
            let user = try await requireSessions().session(for: request.head).user.rawValue
            return try .json(
                try await Requester.$name.withValue(user) {
                    try await requireSessions().setSecondFactor(body, request.head, from: scope.address)
                })
        }
        register(Endpoints.sessionPasses.description, router) { request, _ in
            let nodes = try await node.call(Endpoints.doors).map(\.node)
            return try .json(try await requireSessions().passes(to: nodes, for: request.head))
        }
        register(Endpoints.signOut.description, router) { request, _ in
            var response = Response(status: .noContent)
            response.headers[.setCookie] = try await requireSessions().signOut(request.head)
            return response
        }
    }

    func addSignOnRoutes(to router: Router<APIContext>) {
        register(Endpoints.signInWays.description, router) { _, _ in
            let authority = try requireSessions().authority
            return try .json(SignInWays(provider: await authority.signOnName, hasDirectory: await authority.hasDirectory ? true : nil))
        }
        register(Endpoints.beginSignOn.description, router) { request, _ in
            let (address, cookie) = try await requireSessions().beginSignOn(request.head)
            return .redirection(to: address, [cookie])
        }
        register(Endpoints.endSignOn.description, router) { request, scope in
            do {
                let (session, cookies) = try await requireSessions().endSignOn(request.head, request.uri.queryParameters)
                trail.signedIn(session.user, from: scope.address, scope.logger)
                return .redirection(to: "/", cookies)
            } catch {
                trail.refused(nil, from: scope.address, scope.logger)
                throw error
            }
        }
    }
}

extension Response {
    fileprivate static func redirection(to address: String, _ cookies: [String]) -> Response {
        var response = Response(status: .seeOther, headers: [.location: address])
        for cookie in cookies { response.headers.append(HTTPField(name: .setCookie, value: cookie)) }
        return response
    }
}
