/* Preloaded, it holds up every password check for as long as the file $SLOW_PASSWORD_FILE exists.
 */
#include <dlfcn.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

int
crypto_pwhash_str_verify(const char *str, const char *const passwd, unsigned long long passwdlen)
{
	const char *file = getenv("SLOW_PASSWORD_FILE");
	int (*real)(const char *, const char *, unsigned long long);

	*(void **)&real = dlsym(RTLD_NEXT, "crypto_pwhash_str_verify");
	while (file != NULL && access(file, F_OK) == 0)
		usleep(20000);
	return real(str, passwd, passwdlen);
}
