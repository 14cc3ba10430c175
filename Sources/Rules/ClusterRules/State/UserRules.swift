import ClusterModel

extension [UserName: ClusterUser] {
    /// Makes a user or changes one.
    ///
    /// - Returns: Whether it is a new one.
    /// - Throws: ``CommandRejection``; then nothing is changed.
    @discardableResult
    public mutating func apply(_ change: UserChange, at time: WallTime) throws(CommandRejection) -> Bool {
        if self[change.name]?.directoryID != nil, change.role != nil || change.tags != nil || change.credential != nil {
            throw .invalidSetting(
                "\(change.name) is a directory user, so the directory determines the role, tags and password. Change the user's groups "
                    + "there, or the group mapping. See: apus user directory show")
        }
        let since = change.credentialSince ?? time
        let tags = change.tags.map { Array(Set($0)).sorted() } ?? self[change.name]?.tags ?? []
        guard tags.isEmpty || (change.role ?? self[change.name]?.role) != .administrator else {
            throw .invalidSetting("The administrator role cannot be limited to VMs with a tag.")
        }
        let credential = change.credential ?? self[change.name]?.credential
        if credential?.allowsSecondFactor == false, change.secondFactor != nil || change.needsSecondFactor == true {
            throw .invalidSetting(
                "\(change.name) signs in through the host or an identity provider. Configure two-factor authentication there.")
        }
        if var user = self[change.name] {
            user.role = change.role ?? user.role
            user.tags = tags.isEmpty ? nil : tags
            if let credential = change.credential { (user.credential, user.credentialSince) = (credential, since) }
            user.apply(change)
            self[change.name] = user
            return false
        }
        guard let role = change.role, let credential = change.credential else { throw .unknownUser(change.name) }
        guard count < ClusterUser.mostUsers else {
            throw .invalidSetting("There are already \(ClusterUser.mostUsers) users, which is the maximum. Remove a user first.")
        }
        var user = ClusterUser(name: change.name, role: role, credential: credential, credentialSince: since)
        user.tags = tags.isEmpty ? nil : tags
        user.apply(change)
        self[change.name] = user
        return true
    }
}

extension ClusterUser {
    fileprivate mutating func apply(_ change: UserChange) {
        if let needs = change.needsSecondFactor { needsSecondFactor = needs ? true : nil }
        switch change.secondFactor {
        case .set(let factor): secondFactor = factor
        case .remove: secondFactor = nil
        case nil: break
        }
        if !credential.allowsSecondFactor { (secondFactor, needsSecondFactor) = (nil, nil) }
    }
}

extension ClusterUser.Credential {
    fileprivate var allowsSecondFactor: Bool {
        switch self {
        case .password, .directory: true
        case .host, .provider: false
        }
    }
}
