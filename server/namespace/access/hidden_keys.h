/*
 * Keeps Consul's keys hidden when old data is raised past feature level 8.
 *
 * Below that level, the rules on /services decide about the keys below services/, and those on
 * KV_SERVICES_PATH have no effect.  From it on the latter take precedence (consul_keys.h), so a
 * grant there would open a key that a deeper rule on /services hides.
 *
 * The raise to level 8 is frozen.  So a leader takes data with such rules straight to a level with
 * RULE_HIDDEN_KEYS_STAY, and that raise repeats the deeper rules at the keys' own nodes.
 */
#ifndef SERVER_NAMESPACE_HIDDEN_KEYS_H
#define SERVER_NAMESPACE_HIDDEN_KEYS_H

struct namespace;

/* Return true if a raise to level 8 would put rules on the keys' own nodes into effect. */
bool hidden_keys_are_at_risk(const struct namespace *namespace);

/* Add the rules that keep those keys hidden.  Call it before the level changes. */
[[nodiscard]] int hidden_keys_protect(struct namespace *namespace);

#endif
