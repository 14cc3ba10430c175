import ClusterAPI
import ClusterModel
import Hummingbird
import NIOCore

/// Signing in with a browser. Elsewhere than at the console nobody may call these.
extension Routes {
    func addSessionRoutes(to router: Router<APIContext>) {
        let (sessions, limits, deadlines, trail) = (sessions, limits, deadlines, trail)
        @Sendable func required() throws(APIError) -> ConsoleSessions {
            guard let sessions else {
                throw APIError(.refused, "Sessions are available only to browsers, on the web console port of this node.")
            }
            return sessions
        }
        register(Endpoints.session.description, router) { request, _ in
            try .json(try await required().session(for: request.head))
        }
        /// What begins a session: its cookie comes with the answer.
        func begin<Body: Described>(
            _ endpoint: Endpoint<Body, ConsoleSession>,
            _ answer: @escaping @Sendable (Body, Request, PathValues) async throws -> (session: ConsoleSession, cookie: String)
        ) {
            register(endpoint.description, router) { request, path in
                let body = try await request.decode(
                    Body.self, upTo: (endpoint.description.maxRequestBytes, limits.body), deadlines, isStrict: true)
                let signedIn = try await answer(body, request, path)
                var response = try Response.json(signedIn.session)
                response.headers[.setCookie] = signedIn.cookie
                return response
            }
        }
        begin(Endpoints.signIn) { body, request, path in
            let signedIn: (session: ConsoleSession, cookie: String)
            do throws(APIError) { signedIn = try await required().signIn(body, request.head, from: path.address) } catch {
                if [ConsoleSessions.wrong, ConsoleSessions.wrongCode].contains(error) {
                    trail.refused(body.user, from: path.address, path.logger)
                }
                throw error
            }
            trail.signedIn(signedIn.session.user, from: path.address, path.logger)
            return signedIn
        }
        begin(Endpoints.continueSession) { body, request, path in
            let signedIn = try await required().goOn(body, request.head)
            trail.signedIn(signedIn.0.user, from: path.address, path.logger)
            return signedIn
        }
        begin(Endpoints.changePassword) { body, request, path in
            try await required().changePassword(body, request.head, from: path.address)
        }
        register(Endpoints.setOwnSecondFactor.description, router) { request, path in
            let body: OwnSecondFactorRequest = try await self.body(of: request, for: Endpoints.setOwnSecondFactor.description, from: path)
            // Who lacks one is no more than a visitor elsewhere.
            let user = try await required().session(for: request.head).user.rawValue
            return try .json(
                try await Requester.$name.withValue(user) { try await required().setSecondFactor(body, request.head, from: path.address) })
        }
        let operations = node.replicated.users
        register(Endpoints.sessionPasses.description, router) { request, _ in
            let nodes = try await operations.doors().map(\.node)
            return try .json(try await required().passes(to: nodes, for: request.head))
        }
        register(Endpoints.signOut.description, router) { request, _ in
            var response = Response(status: .noContent)
            response.headers[.setCookie] = try await required().signOut(request.head)
            return response
        }
    }
}
