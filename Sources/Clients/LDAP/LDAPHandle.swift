import CLDAP
import ClusterModel
import Foundation

/// The functions of libldap. Unchecked, because the function pointers never change after loading.
private struct Library: @unchecked Sendable {
    var functions = cldap_functions()

    static let shared: Result<Library, LDAPError> = {
        var (library, reason) = (Library(), "")
        for file in ["libldap.so.2", "libldap-2.5.so.0"] {
            guard let message = cldap_load(file, &library.functions) else {
                // The first call initializes the library's global state, and must not run concurrently with another.
                var version: Int32 = 0
                _ = library.functions.ldap_get_option(nil, LDAP_OPT_PROTOCOL_VERSION, &version)
                return .success(library)
            }
            reason = String(cString: message)
        }
        return .failure(.libraryMissing(reason))
    }()
}

/// A session of libldap. All calls block.
struct LDAPHandle: ~Copyable {
    private var ldap = cldap_functions()
    private var session: OpaquePointer?
    private var descriptor: Int32 = -1

    // The result codes of RFC 4511, appendix A, and of the library. Swift cannot import their macros, which contain casts.
    private static let sizeLimitExceeded: Int32 = 4
    private static let referral: Int32 = 10
    private static let adminLimitExceeded: Int32 = 11
    private static let noSuchObject: Int32 = 32
    private static let invalidDNSyntax: Int32 = 34
    private static let filterError: Int32 = -7
    /// constraintViolation, inappropriateAuthentication, invalidCredentials and unwillingToPerform, which servers use for locked accounts.
    private static let bindRejections: Set<Int32> = [19, 48, 49, 53]

    deinit {
        guard let session else { return }
        // The unbind request must not wait for a server that has stopped reading.
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        _ = ldap.ldap_unbind_ext(session, nil, nil)
    }

    /// Begins a session on a connected socket, and takes ownership of the descriptor.
    mutating func open(_ server: DirectoryServer, descriptor: Int32) throws(LDAPError) {
        do { ldap = try Library.shared.get().functions } catch {
            close(descriptor)
            throw error
        }
        self.descriptor = descriptor
        let code = ldap.ldap_init_fd(descriptor, LDAP_PROTO_TCP, server.description, &session)
        guard code == 0 else { throw .failed(message(code)) }
        // Each option is explicit, so that the host's ldap.conf cannot weaken it.
        try set(LDAP_OPT_PROTOCOL_VERSION, number: LDAP_VERSION3)
        try set(LDAP_OPT_DEREF, number: LDAP_DEREF_NEVER)
        try check(ldap.ldap_set_option(session, LDAP_OPT_REFERRALS, nil))
    }

    func startTLS(_ server: DirectoryServer, caCertificates: String?) throws(LDAPError) {
        // libldap reads a list of certificates only from a file.
        let file = cldap_memory_file()
        defer { close(file) }
        if let caCertificates, write(file, caCertificates, caCertificates.utf8.count) != caCertificates.utf8.count {
            throw .failed(String(cString: strerror(errno)))
        }
        let path = caCertificates == nil ? "/etc/ssl/certs/ca-certificates.crt" : "/proc/self/fd/\(file)"
        try check(ldap.ldap_set_option(session, LDAP_OPT_X_TLS_CACERTFILE, path))
        try check(ldap.ldap_set_option(session, LDAP_OPT_X_TLS_CACERTDIR, nil))
        try set(LDAP_OPT_X_TLS_REQUIRE_CERT, number: LDAP_OPT_X_TLS_HARD)
        // TLS 1.2. With GnuTLS, libldap ignores this option and needs a priority string.
        try set(LDAP_OPT_X_TLS_PROTOCOL_MIN, number: 0x303)
        if text(of: LDAP_OPT_X_TLS_PACKAGE) == "GnuTLS" {
            try check(ldap.ldap_set_option(session, LDAP_OPT_X_TLS_CIPHER_SUITE, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"))
        }
        do { try set(LDAP_OPT_X_TLS_NEWCTX, number: 0) } catch { throw .tls("cannot load the CA certificates") }
        let code = server.usesStartTLS ? ldap.ldap_start_tls_s(session, nil, nil) : ldap.ldap_install_tls(session)
        guard code == 0 else { throw .tls(message(code)) }
    }

    /// - Returns: Why the server has rejected the credentials; nil if it has accepted them.
    func bind(as dn: String, password: Secret) throws(LDAPError) -> String? {
        let code = password.exposed.withCString { text in
            var credentials = berval(bv_len: ber_len_t(password.exposed.utf8.count), bv_val: UnsafeMutablePointer(mutating: text))
            return ldap.ldap_sasl_bind_s(session, dn, nil, &credentials, nil, nil, nil)
        }
        if Self.bindRejections.contains(code) || code == Self.invalidDNSyntax { return message(code) }
        try check(code)
        return nil
    }

    func search(_ search: LDAPSearch, limit: Int32) throws(LDAPError) -> [LDAPEntry] {
        // 1.1 requests no attributes, whereas an empty list requests all.
        var names = (search.attributes.isEmpty ? ["1.1"] : search.attributes).map { strdup($0) } + [nil]
        defer { for name in names { free(name) } }
        var result: OpaquePointer?
        defer { _ = ldap.ldap_msgfree(result) }
        let scope: Int32 = search.includesSubtree ? 2 : 0
        let code = ldap.ldap_search_ext_s(session, search.base, scope, search.filter.text, &names, 0, nil, nil, nil, limit, &result)
        switch code {
        case Self.noSuchObject, Self.invalidDNSyntax: throw .baseNotFound(search.base)
        case Self.referral: throw .referral(search.base)
        case Self.sizeLimitExceeded, Self.adminLimitExceeded: throw .tooManyResults
        case Self.filterError: throw .invalidFilter
        default: try check(code)
        }
        var entries: [LDAPEntry] = []
        var next = ldap.ldap_first_entry(session, result)
        while let entry = next {
            guard let dn = ldap.ldap_get_dn(session, entry) else { throw .failed("an entry has no valid DN") }
            defer { ldap.ldap_memfree(dn) }
            var found = LDAPEntry(dn: String(cString: dn), values: [:])
            for attribute in search.attributes { found.values[attribute] = values(of: attribute, in: entry) }
            entries.append(found)
            next = ldap.ldap_next_entry(session, entry)
        }
        return entries
    }

    private func values(of attribute: String, in entry: OpaquePointer) -> [[UInt8]]? {
        guard let list = ldap.ldap_get_values_len(session, entry, attribute) else { return nil }
        defer { ldap.ldap_value_free_len(list) }
        var values: [[UInt8]] = []
        // The list ends with a null pointer.
        while let value = list[values.count]?.pointee {
            values.append(Array(UnsafeRawBufferPointer(start: value.bv_val, count: Int(value.bv_len))))
        }
        return values
    }

    private func set(_ option: Int32, number: Int32) throws(LDAPError) {
        var number = number
        try check(ldap.ldap_set_option(session, option, &number))
    }

    private func text(of option: Int32) -> String? {
        var text: UnsafeMutablePointer<CChar>?
        guard ldap.ldap_get_option(session, option, &text) == 0, let text else { return nil }
        defer { ldap.ldap_memfree(text) }
        return String(cString: text)
    }

    private func check(_ code: Int32) throws(LDAPError) { if code != 0 { throw .failed(message(code)) } }

    /// The text of a result code, with the printable part of the server's diagnostic message.
    private func message(_ code: Int32) -> String {
        let name = ldap.ldap_err2string(code).map { String(cString: $0) } ?? "error \(code)"
        let detail = (text(of: LDAP_OPT_DIAGNOSTIC_MESSAGE) ?? "").utf8.filter { (0x20..<0x7f).contains($0) }.prefix(200)
        let text = String(decoding: detail, as: UTF8.self)
        // GnuTLS has no text for a certificate that fails verification.
        if text == "(unknown error code)" { return "the certificate is not trusted, or does not match the host name" }
        return text.isEmpty ? name : "\(name): \(text)"
    }
}
