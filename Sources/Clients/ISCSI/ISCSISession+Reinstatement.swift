extension ISCSISession {
    /// Makes the target drop the session with this initiator name and ISID, by a login and a logout (RFC 7143 section 6.3.5).
    ///
    /// It also succeeds if there is no such session. Writes that the target has begun can still reach the disk.
    public static func closeSession(to target: ISCSITarget, identity: ISCSISessionIdentity) async throws(ISCSIError) {
        var secured = target
        // tgt looks for the old session only in the security stage, which libiscsi skips without credentials. The target still selects
        // the method None.
        secured.credentials = target.credentials ?? ISCSITarget.Credentials(user: "none", secret: "no-authentication")
        do { try await open(secured, identity: identity).close() } catch {
            // A target can select CHAP whenever an initiator offers it.
            guard target.credentials == nil, case .loginFailed = error else { throw error }
            try await open(target, identity: identity).close()
        }
    }
}
