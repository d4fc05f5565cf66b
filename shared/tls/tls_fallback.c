/* Chooses the certificate of each connection that a client dials while its files change. */
#include "shared/tls/tls_fallback.h"

static void
clear(struct tls_files *files)
{
	tls_files_fini(files);
	*files = (struct tls_files){0};
}

/* FILES is left empty if SSL has no certificate, or memory runs out. */
static void
copy_from(struct tls_files *files, SSL *ssl)
{
	X509 *certificate = SSL_get_certificate(ssl);
	EVP_PKEY *key = SSL_get_privatekey(ssl);
	STACK_OF(X509) *chain = NULL;

	clear(files);
	if (certificate == NULL || key == NULL)
		return;
	SSL_get0_chain_certs(ssl, &chain);
	if (chain != NULL && (files->chain = X509_chain_up_ref(chain)) == NULL)
		return;
	X509_up_ref(certificate);
	files->certificate = certificate;
	EVP_PKEY_up_ref(key);
	files->key = key;
}

/* The chain counts too: a file may have lost or regained its intermediate CA. */
static bool
presents(SSL *ssl, const struct tls_files *files)
{
	X509 *certificate = SSL_get_certificate(ssl);
	STACK_OF(X509) *chain = NULL;

	if (certificate == NULL || files->certificate == NULL ||
	    X509_cmp(certificate, files->certificate) != 0)
		return false;
	SSL_get0_chain_certs(ssl, &chain);
	if (sk_X509_num(chain) != sk_X509_num(files->chain))
		return false;
	for (int i = 0; i < sk_X509_num(chain); i++)
		if (X509_cmp(sk_X509_value(chain, i), sk_X509_value(files->chain, i)) != 0)
			return false;
	return true;
}

void
tls_fallback_init(struct tls_fallback *fallback)
{
	pthread_mutex_init(&fallback->mutex, NULL);
}

void
tls_fallback_fini(struct tls_fallback *fallback)
{
	if (tls_enter()) {
		clear(&fallback->accepted);
		clear(&fallback->rejected);
		tls_leave();
	}
	pthread_mutex_destroy(&fallback->mutex);
}

bool
tls_fallback_choose(struct tls_fallback *fallback, SSL *ssl, bool *has_fallen_back)
{
	const struct tls_files *accepted = &fallback->accepted;
	bool is_usable = true;

	pthread_mutex_lock(&fallback->mutex);
	*has_fallen_back = accepted->certificate != NULL && presents(ssl, &fallback->rejected);
	if (*has_fallen_back) {
		SSL_certs_clear(ssl); /* OpenSSL keeps one certificate for each type of key */
		is_usable = SSL_use_cert_and_key(ssl, accepted->certificate, accepted->key,
		                                 accepted->chain, 1) == 1;
	}
	pthread_mutex_unlock(&fallback->mutex);
	return is_usable;
}

void
tls_fallback_on_accepted(struct tls_fallback *fallback, SSL *ssl)
{
	pthread_mutex_lock(&fallback->mutex);
	copy_from(&fallback->accepted, ssl);
	clear(&fallback->rejected); /* it may be valid by the next connection */
	pthread_mutex_unlock(&fallback->mutex);
}

bool
tls_fallback_on_rejected(struct tls_fallback *fallback, SSL *ssl)
{
	bool has_another;

	pthread_mutex_lock(&fallback->mutex);
	if (presents(ssl, &fallback->accepted))
		clear(&fallback->accepted);
	has_another = fallback->accepted.certificate != NULL;
	if (has_another)
		copy_from(&fallback->rejected, ssl);
	pthread_mutex_unlock(&fallback->mutex);
	return has_another;
}

void
tls_fallback_forget_rejection(struct tls_fallback *fallback)
{
	pthread_mutex_lock(&fallback->mutex);
	clear(&fallback->rejected);
	pthread_mutex_unlock(&fallback->mutex);
}
