import ClusterModel
import Foundation

/// Pairing with other clusters.
extension ClusterState {
    private static let maxSites = 16
    private static let maxInvitations = 16
    private static let maxMappings = 256

    mutating func changeSites(_ change: SiteChange, at place: CommandPlace) throws(CommandRejection) {
        var settings = sites ?? SiteSettings()
        settings.invitations.removeAll { $0.expires <= place.time }
        switch change {
        case .setKey(let key, let previous):
            guard settings.key?.fingerprint == previous else { return }
            settings.key = key
            // A token contains the previous key's fingerprint, so an evicted node could answer it.
            settings.invitations = []
        case .invite(let invitation):
            try checkSize(of: invitation.grant)
            settings.invitations = (settings.invitations + [invitation]).suffix(Self.maxInvitations)
            recordEvent(.siteTokenCreated, at: place)
        case .redeem(let digest, let id, let name, let lineage):
            guard let index = settings.invitations.firstIndex(where: { $0.digest == digest }), let fingerprint = lineage.first else {
                throw .invalidSetting(SiteInvitation.invalidMessage)
            }
            let invitation = settings.invitations.remove(at: index)
            guard invitation.replaces == id || mayClaim(id, lineage: lineage) else {
                throw .invalidSetting(
                    "This cluster ID is known with a different key. Create the token with `apus site token --replace NAME`.")
            }
            var site = self.site(invitation.replaces ?? id) ?? PeerSite(id: id, name: name, grant: invitation.grant)
            (site.id, site.name, site.grant, site.fingerprint) = (id, invitation.name ?? site.name, invitation.grant, fingerprint)
            try pair(site, replacing: invitation.replaces ?? id, in: &settings, at: place)
        case .pair(let site):
            try pair(site, replacing: site.id, in: &settings, at: place)
        case .update(let name, let update):
            guard let site = settings.peers[name].map(update.applied) else {
                throw .invalidSetting("Site \(name) does not exist. See: apus site list")
            }
            try checkPairing(with: site, replacing: site.id)
            settings.peers[name] = site
            recordEvent(.siteChanged, with: ["site": name.rawValue], at: place)
        case .learn(let id, let contact):
            guard let known = site(id) else { return }
            let site = known.learning(contact)
            settings.peers[site.name] = site
            if site.fingerprint != known.fingerprint { recordEvent(.siteKeyAccepted, with: ["site": site.name.rawValue], at: place) }
        case .remove(let id, let byPeer):
            guard let site = site(id) else { return }
            settings.peers[site.name] = nil
            settings.formerPeers = (settings.formerPeers + [site]).filter { hasVMs(ofSite: $0.id) }
            settings.invitations.removeAll { $0.replaces == id }
            recordEvent(
                byPeer ? .siteRevoked : .siteRemoved, byPeer ? .warning : .information, with: ["site": site.name.rawValue], at: place)
        case .restore(let machine, let owner, let epoch, var replication, let demotions):
            if !hasLevel(Self.recoveryLevel) { replication.isStale = nil }
            try addMachine(machine, owner: owner, epoch: epoch, at: place)
            replication.move = nil
            machines[machine.name]?.replication = replication
            machines[machine.name]?.demotions = demotions
        }
        sites = settings
    }

    /// Whether the holder of a key may use a cluster ID. A cluster states its own ID, and the ID gives access to replicas.
    public func mayClaim(_ id: UUID, lineage: [String]) -> Bool {
        guard let known = site(id) ?? sites?.formerPeers.first(where: { $0.id == id }) else { return true }
        return lineage.contains(known.fingerprint)
    }

    /// Why a peer may not move a VM to this cluster; nil if it may.
    public func obstacle(toMoveFrom id: UUID) -> String? {
        guard site(id)?.grant.allowsMoves != true else { return nil }
        return "Cluster \(identity?.name.rawValue ?? "") does not accept VM migrations from site \(siteName(id)). To allow them, run "
            + "this command in that cluster: apus site set \(siteName(id)) --allow-moves"
    }

    /// Throws if the peer cannot be stored in place of the site with the ID `replaced`.
    public func checkPairing(with site: PeerSite, replacing replaced: UUID) throws(CommandRejection) {
        let others = (sites?.peers ?? [:]).filter { $1.id != replaced && $1.id != site.id }
        guard site.id != identity?.id else {
            throw .invalidSetting("A cluster cannot be paired with itself. Create the token at the other site.")
        }
        guard others[site.name] == nil else {
            throw .invalidSetting(
                "Cluster \(identity?.name.rawValue ?? "") already has another site named \(site.name). Use another name, or remove that site."
            )
        }
        guard others.count < Self.maxSites else { throw .invalidSetting("A cluster can be paired with at most \(Self.maxSites) sites.") }
        guard site.addresses.count <= PeerSite.maxAddresses else {
            throw .invalidSetting("A site can have at most \(PeerSite.maxAddresses) addresses.")
        }
        try checkSize(of: site.grant)
    }

    private func checkSize(of grant: SiteGrant) throws(CommandRejection) {
        for mapping in [grant.networks, grant.volumes] {
            let names = Array(mapping.keys) + mapping.values
            guard mapping.count <= Self.maxMappings, names.allSatisfy({ (1...63).contains($0.utf8.count) }) else {
                throw .invalidSetting(
                    "A site can have at most \(Self.maxMappings) mappings of each kind, with names of 1 to 63 characters.")
            }
        }
    }

    private func hasVMs(ofSite id: UUID) -> Bool {
        machines.values.contains { $0.replication?.site == id } || deletedMachines?.contains { $0.replication?.site == id } == true
    }

    private mutating func pair(
        _ site: PeerSite, replacing replaced: UUID, in settings: inout SiteSettings, at place: CommandPlace
    ) throws(CommandRejection) {
        try checkPairing(with: site, replacing: replaced)
        settings.peers = settings.peers.filter { $1.id != replaced && $1.id != site.id }
        settings.formerPeers.removeAll { $0.id == replaced || $0.id == site.id }
        settings.peers[site.name] = site
        for (name, entry) in machines where entry.replication?.site == replaced { machines[name]?.replication?.site = site.id }
        for (index, entry) in (deletedMachines ?? []).enumerated() where entry.replication?.site == replaced {
            deletedMachines?[index].replication?.site = site.id
        }
        for (name, entry) in machines where entry.formerReplication?.site == replaced { machines[name]?.formerReplication?.site = site.id }
        for (index, entry) in (deletedMachines ?? []).enumerated() where entry.formerReplication?.site == replaced {
            deletedMachines?[index].formerReplication?.site = site.id
        }
        for (index, rule) in (replicationRules ?? []).enumerated() where rule.site == replaced && hasLevel(Self.protectionLevel) {
            replicationRules?[index].site = site.id
        }
        recordEvent(.sitePaired, with: ["site": site.name.rawValue], at: place)
    }
}

extension SiteInvitation {
    /// The error message for a token that is not stored.
    public static let invalidMessage =
        "The pairing token has expired or was already used. Create a new one at the other site with `apus site token --quota SIZE`."
}
