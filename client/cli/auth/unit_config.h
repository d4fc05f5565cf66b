/* The configuration of a member that runs under the systemd unit. */
#ifndef CLIENT_CLI_UNIT_CONFIG_H
#define CLIENT_CLI_UNIT_CONFIG_H

/*
 * Rewrite the synod.conf that has just been generated in DIRECTORY/NAME: the data goes to the
 * unit's directory, the certificates are in synod/ beside the installed file, and HTTPS is enabled.
 * etc/systemd/synodd-setup.sh makes the same changes to a file that lacks them.  Return 0, or an
 * exit code after a message.
 */
int unit_config_convert(const char *directory, const char *name);

#endif
