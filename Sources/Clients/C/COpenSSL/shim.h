#pragma once
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

/* Macros that Swift does not see. */
static inline int copenssl_only_tls13(SSL_CTX *context) { return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION); }
static inline void copenssl_allow_moving_buffer(SSL_CTX *context) { SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER); }
static inline int copenssl_flush(SSL *session) { return BIO_flush(SSL_get_wbio(session)); }

/* A session over a socket, which it does not close. It takes many records from the socket at a time: by itself OpenSSL asks twice for each, or
   moves all that has come to the front of its buffer for each (SSL_CTX_set_read_ahead). Written records stay in a second
   buffer until copenssl_flush. That buffer has space for `byte_count` bytes and the headers of their records. */
static inline int copenssl_use_socket(SSL *session, int socket, int byte_count) {
    BIO *ahead = BIO_new(BIO_f_buffer()), *in = BIO_new_socket(socket, BIO_NOCLOSE);
    BIO *behind = BIO_new(BIO_f_buffer()), *out = BIO_new_socket(socket, BIO_NOCLOSE);
    if (!ahead || !in || !behind || !out || BIO_set_read_buffer_size(ahead, byte_count) != 1) return 0;
    if (BIO_set_write_buffer_size(behind, byte_count + 4096) != 1) return 0;
    SSL_set_bio(session, BIO_push(ahead, in), BIO_push(behind, out));
    return 1;
}

/* The server's answer to the protocols that a client names (RFC 7301): `only`, which has its length in its first byte, or none. */
static inline int copenssl_select_only(
    SSL *session, const unsigned char **out, unsigned char *out_length, const unsigned char *in, unsigned in_length, void *only) {
    const unsigned char *expected = (const unsigned char *)only;
    int result = SSL_select_next_proto((unsigned char **)out, out_length, expected, expected[0] + 1u, in, in_length);
    return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}
/* `only` has to stay where it is as long as the context. */
static inline void copenssl_expect_protocol(SSL_CTX *context, void *only) {
    SSL_CTX_set_alpn_select_cb(context, copenssl_select_only, only);
}
