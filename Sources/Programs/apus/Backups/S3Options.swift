import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

/// The connection options of an S3 repository.
struct S3Options: ParsableArguments {
    @Option(help: ArgumentHelp("The region of the S3 bucket; none to query the server.", valueName: "name")) var region: String?
    @Option(help: ArgumentHelp("How S3 requests name the bucket.", valueName: "style")) var bucketLookup: S3Settings.BucketLookup?
    @Option(help: ArgumentHelp("The HTTP proxy for S3 requests; none for a direct connection.", valueName: "url")) var proxy: String?
    @Option(help: ArgumentHelp("The user name for the proxy.", valueName: "name")) var proxyUser: String?
    @Option(help: ArgumentHelp("Read the proxy password from this file; - for standard input.", valueName: "path"), completion: .file())
    var proxyPasswordFile: String?

    func validate() throws {
        guard (proxyUser == nil) == (proxyPasswordFile == nil) else {
            throw ValidationError("--proxy-user and --proxy-password-file must be used together.")
        }
    }

    /// Adds the options to a request. Omitted options keep their stored value.
    func apply(to access: inout RepositoryAccess, client: NodeClient) async throws {
        access.proxyLogin = try proxyPasswordFile.map { BackupLogin(user: proxyUser ?? "", password: try PasswordFile.read($0)) }
        guard region != nil || bucketLookup != nil || proxy != nil else { return }
        var settings = try await client.call(Endpoints.repositories).first { $0.location == access.location }?.s3 ?? S3Settings()
        if let region { settings.region = region == "none" ? nil : region }
        if let bucketLookup { settings.bucketLookup = bucketLookup }
        if let proxy { settings.proxy = proxy == "none" ? nil : proxy }
        if let problem = settings.validationError(for: access.location) { throw ValidationError(problem) }
        access.s3 = settings
    }
}

extension S3Settings.BucketLookup: ExpressibleByArgument {}
