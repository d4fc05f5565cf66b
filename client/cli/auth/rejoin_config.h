/* Remembers `synod init --rejoin`, so that members that are added later get the settings too. */
#ifndef CLI_AUTH_REJOIN_CONFIG_H
#define CLI_AUTH_REJOIN_CONFIG_H

/* Store the settings in DIRECTORY/authority/rejoin.conf.  Returns 0, or the exit status after a
 * report. */
int rejoin_config_enable(const char *directory, const char *endpoints);

/* Append the stored settings, if there are any, to *TEXT, which is reallocated.  Returns as above.
 */
int rejoin_config_append(const char *directory, char **text);

#endif
