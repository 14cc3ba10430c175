import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeIdentity
import TestSupport
import Testing

@testable import NodeContext

/// Goal: the authority's signature lets nobody in whom the configuration does not name.
@Suite("Who is let in with a certificate")
struct AdmissionTests {
    private let temporary = TemporaryPath("admission")
    private var folder: String { temporary.path }
    private let now = Date()

    private func holder(_ certificate: CertificateWithKey) throws -> Holder {
        let base64 = certificate.certificatePEM.split(separator: "\n").dropFirst().prefix { !$0.hasPrefix("-----") }.joined()
        let der = try #require(Data(base64Encoded: base64))
        return try #require(Holder(der: [UInt8](der)))
    }

    private func state(_ authority: CertificateAuthority, _ named: [CertificateWithKey]) throws -> ClusterState {
        var state = ClusterState()
        state.identity = ClusterIdentity(id: UUID(), name: ClusterName(unchecked: "lab"), createdAt: WallTime(now))
        state.authority = ClusterAuthority(try authority.files())
        for certificate in named {
            let facts = try certificate.facts
            state.certificates[facts.serial] = IssuedCertificate(
                facts: facts, subject: "n1", node: NodeID(rawValue: 1), issuedAt: WallTime(now))
        }
        return state
    }

    @Test("An evicted node makes itself papers with the authority's keys, under its own name, a member's and an administrator's: refused")
    func forged() throws {
        let authority = try CertificateAuthority.create(cluster: "lab", now: now)
        let member = try authority.issueNodeCertificate(node: "n1", addresses: [], now: now)
        try member.write(to: folder)
        let admission = Admission(node: NodeName(unchecked: "n2"), identity: folder)
        admission.follow(try state(authority, [member.api]), isCurrent: true)
        #expect(try admission.refusal(of: holder(member.api)) == nil)
        let papers = try [
            authority.issueNodeCertificate(node: "n3", addresses: [], now: now).api,
            authority.issueNodeCertificate(node: "n1", addresses: [], now: now).api,
            authority.issueAdministratorCertificate(administrator: "ada", now: now),
        ]
        for forged in papers {
            let holder = try holder(forged)
            let refusal = try #require(admission.refusal(of: holder))
            #expect(refusal.code == .forbidden && refusal.message.contains("does not list this certificate"), "\(refusal)")
        }
    }

    @Test("A node that was away believes in the newest authority that it knows, and in no older one")
    func away() throws {
        let old = try CertificateAuthority.create(cluster: "lab", now: now)
        let new = try old.successor(now: now)
        // Somebody still has a certificate of the old one, so this node trusts both.
        try new.issueNodeCertificate(node: "n2", addresses: [], now: now).write(to: folder)
        let admission = Admission(node: NodeName(unchecked: "n2"), identity: folder)
        admission.follow(try state(new, []), isCurrent: false)
        let (renewed, forged) = (
            try new.issueNodeCertificate(node: "n1", addresses: [], now: now).api,
            try old.issueNodeCertificate(node: "n1", addresses: [], now: now).api
        )
        #expect(try admission.refusal(of: holder(renewed)) == nil)
        #expect(try admission.refusal(of: holder(forged))?.code == .forbidden)
        admission.follow(try state(new, []), isCurrent: true)
        #expect(try admission.refusal(of: holder(renewed))?.code == .forbidden)
    }
}
