/// How the nodes connect to an S3 repository. The settings contain no secrets.
public struct S3Settings: Hashable, Sendable, Codable {
    /// How a request names the bucket.
    public enum BucketLookup: String, Hashable, Sendable, Codable, CaseIterable {
        /// restic selects the style from the name of the server.
        case auto
        /// Virtual-hosted style: `BUCKET.HOST/PATH`.
        case dns
        /// Path style: `HOST/BUCKET/PATH`.
        case path
    }

    /// Region of the bucket. Absent to query the server.
    public var region: String?
    /// dns for virtual-hosted-style requests, or path for path-style requests. Absent for auto.
    public var bucketLookup: BucketLookup?
    /// URL of an HTTP proxy, without credentials. Absent for a direct connection.
    public var proxy: String?

    /// Creates settings. Omitted values select the defaults.
    public init(region: String? = nil, bucketLookup: BucketLookup? = nil, proxy: String? = nil) {
        self.region = region
        self.bucketLookup = bucketLookup
        self.proxy = proxy
    }

    /// The stored form, which omits defaults; nil if all settings have their default.
    public var normalized: S3Settings? {
        let settings = S3Settings(region: region, bucketLookup: bucketLookup == .auto ? nil : bucketLookup, proxy: proxy)
        return settings == S3Settings() ? nil : settings
    }

    /// The options of `apus` that select these settings.
    public var commandOptions: [String] {
        [region.map { "--region \($0)" }, bucketLookup.map { "--bucket-lookup \($0.rawValue)" }, proxy.map { "--proxy \($0)" }]
            .compactMap(\.self)
    }

    /// Why the settings are invalid for a location; nil if they are valid. The message omits the values, which can contain a password.
    public func validationError(for location: String) -> String? {
        guard RepositoryLocation(location).kind == .s3 else { return "The region, bucket lookup and proxy apply only to an S3 repository." }
        if let region, region.wholeMatch(of: #/[A-Za-z0-9][A-Za-z0-9._-]{0,63}/#) == nil {
            return "Invalid region. Use a name such as eu-central-1."
        }
        guard let proxy else { return nil }
        if proxy.contains("@") {
            return "The proxy URL must not contain credentials, because all users can see it. Use --proxy-user and --proxy-password-file."
        }
        guard let match = proxy.wholeMatch(of: #/https?://(?:[A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(?::([0-9]{1,5}))?/?/#),
            (1...65_535).contains(match.1.flatMap { Int($0) } ?? 80)
        else { return "Invalid proxy URL. Use http://HOST:PORT or https://HOST:PORT." }
        return nil
    }
}

extension BackupRepository {
    /// Applies the S3 settings and the proxy login of a request. nil keeps the current value.
    /// A change of the proxy discards the stored login, so that it is never sent to another proxy.
    public mutating func updateConnection(s3 settings: S3Settings?, proxyLogin login: BackupLogin?) {
        if let settings {
            if settings.proxy != s3?.proxy { proxyLogin = nil }
            s3 = settings.normalized
        }
        if let login { proxyLogin = login }
    }
}

extension BackupPlan {
    /// The plan as the log stores it, which is also the basis of its revision.
    public var withoutS3Settings: BackupPlan {
        var plan = self
        plan.s3 = nil
        return plan
    }
}
