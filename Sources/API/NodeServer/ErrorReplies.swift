import ClusterAPI
import Hummingbird
import HummingbirdCore
import Logging
import NIOHTTP1

/// Turns every error into ``APIError`` JSON with its HTTP status.
struct ErrorReplies: RouterMiddleware {
    let served: ServedEndpoints

    func handle(
        _ request: Request, context: APIContext, next: (Request, APIContext) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch let error as APIError {
            return .error(error)
        } catch let refused as RefusedRequest {
            return refused.closes ? .closing(refused.error, status: refused.status) : .error(refused.error, status: refused.status)
        } catch let error as HTTPError where error.status == .notFound {
            return unknown(request)
        } catch let error as HTTPParserError {
            // Hummingbird answers with 400 and closes: after broken framing nothing on the connection can be trusted.
            throw error
        } catch is CancellationError {
            return .error(APIError(.unreachable, "The node service is stopping. Try again, or connect to another node."))
        } catch {
            context.logger.error("a request failed unexpectedly", metadata: ["path": "\(request.uri.path)", "error": "\(error)"])
            return .error(APIError(.failed, "The node service failed to handle the request: \(error)."))
        }
    }

    /// No route: either the path is wrong, or only the method.
    private func unknown(_ request: Request) -> Response {
        let path = request.uri.path
        let endpoints = served.all.filter { $0.matches(path: path) }
        // Also `/v1/validations/{id}` has the shape of `/v1/validations/offer`; the router takes the one that names it.
        let fewest = endpoints.map(\.parameters.count).min()
        let methods = endpoints.filter { $0.parameters.count == fewest }.map(\.method.rawValue)
        guard !methods.isEmpty else {
            return .error(APIError(.notFound, "The path \(path) does not exist. See /openapi.json for the available endpoints."))
        }
        let allowed = methods.joined(separator: ", ")
        var response = Response.error(
            APIError(.invalid, "\(request.method.rawValue) is not allowed for \(path). Use \(allowed)."), status: .methodNotAllowed)
        response.headers[.allow] = allowed
        return response
    }
}
