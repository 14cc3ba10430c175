import ClusterAPI
import ClusterModel
import NodeContext

extension ImageLibrary {
    /// The endpoints for images and uploads.
    package static let routes: [Route<ImageLibrary>] = [
        Route(Endpoints.images) { library, _ in try await library.images() },
        Route(Endpoints.addImage) { library, call in
            try await library.requireQuorum(to: "add an image")
            return try await library.add(call.body)
        },
        Route(Endpoints.removeImage) { library, call in
            let name: ImageName = try call.name()
            try await library.requireQuorum(to: "remove an image")
            return try await library.remove(name)
        },
        Route(Endpoints.beginUpload) { try await $0.uploads.begin($1.body) },
        Route(Endpoints.endUpload) { try await $0.uploads.end($1.uuid("id")) },
        Route(Endpoints.addToUpload) { try await $0.uploads.add($1.uuid("id"), from: $1.number("from"), $1.body.data) },
    ]
}
