// The types of the API's responses, as far as the console uses them.  docs/openapi.json describes them in full.

/** @typedef {number | string} Id  A revision, token or session; a string if a number cannot hold it. */
/** @typedef {{path: string, rights: string[]}} Grant */
/**
 * @typedef {{user: ?string, closed: boolean, member: string, stale: boolean, paths: Grant[], more: boolean}} Identity
 */
/** @typedef {Grant & {subject: string, malformed?: boolean}} Rule */

/** @typedef {"critical" | "malformed" | "suspect" | "warning" | "starting" | "draining" | "passing"} State */
/**
 * @typedef {"returned" | "returned_silent" | "starting" | "critical" | "silent" | "draining" | "host_drained" |
 *   "unresolvable" | "malformed"} Lookup
 */
/** @typedef {Record<State, number>} Counts */
/** @typedef {{counts: Counts, silent_counts: Counts}} Counted */
/**
 * @typedef {{id: string, name: string, notes: string, kind: string, status: State, output: string, source: string,
 *   since_ms: number, protected: boolean, ttl_ms: number, deregister_after_ms: number}} Check
 */
/**
 * @typedef {{id: string, address: string, port: number, state: State, weight: number, zone: string, version: string,
 *   tags: string[], metadata: Record<string, string>, owner: Id, checks: Check[], maintenance: ?string}} Instance
 */
/**
 * @typedef {{service: string, id: string, state: State, instance?: Instance, error?: string, in_consul?: boolean,
 *   unresolvable?: string, host?: string, host_drain?: {host: string, reason: string}, consul_id?: string,
 *   silent?: boolean, lookup: Lookup}} ServiceRecord
 */
/**
 * @typedef {Counted & {name: string, protected: boolean, lookup_counts: Record<Lookup, number>, tags: string[],
 *   zones: string[], empty: boolean, worst?: ServiceRecord, matching?: number, match?: ServiceRecord}} Service
 */
/**
 * @typedef {Counted & {matching: number, total: number, found: Counted, failing: number, empty_services: string[],
 *   services: Service[]}} ServiceList
 */
/** @typedef {{matching: number, found: Counted, service: Service, records: ServiceRecord[]}} RecordList */
/**
 * @typedef {Counted & {host: string, address: string, member: boolean, agent: boolean,
 *   state: State | "dead" | "unknown", dead: boolean, reason: string, path: string, services: string[]}} Host
 */
/** @typedef {{matching: number, total: number, hosts: Host[]}} HostList */
/** @typedef {{matching: number, host?: Host, node?: Instance, records: ServiceRecord[]}} HostRecords */

/**
 * @typedef {{created: Id, modified: Id, version: number, created_ms: number, modified_ms: number, owner: Id,
 *   has_data: boolean, data_size: number, children: number, kind: string, ttl_ms?: number, has_acl?: boolean,
 *   client?: Client}} Stat
 */
/**
 * @typedef {{revision: Id, kind: string, path: string, version: number, cause: string, previous_owner?: Id,
 *   ordinal: number, data?: string, data_base64?: string, time_ms?: number, user?: ?string, client_name?: string,
 *   address?: string, previous?: Id, data_gone?: boolean}} Change
 */
/** @typedef {{path: string, bytes: number, bytes_max: number, oldest_revision: Id}} Scope */
/**
 * @typedef {Client & {contender: string, holds: boolean, mode: string, token: Id, session: Id, value?: ?string,
 *   value_base64?: string, granted_ms: ?number}} Contender
 */
/** @typedef {{lock: string, holders_max: number, delay_ms?: number, contenders: Contender[]}} Lock */
/** @typedef {{user?: ?string, address?: ?string, client_name?: ?string, age_ms?: ?number}} Client */
/** @typedef {Client & {id: Id, kind?: string, timeout_ms?: number, remaining_ms?: number}} Owner */
/**
 * @typedef {{path: string, nodes: number, nodes_max?: number, bytes: number, bytes_max?: number, soft_percent: number,
 *   counting: boolean}} Quota
 */

/**
 * @typedef {{endpoint: string, name: string, reachable: boolean, role: string, site: string,
 *   applied: Id, lag: number, state_hash: string, database_bytes: number, journal_bytes: number, sync_p99_us: number,
 *   clients: number, sessions: number, nodes: number, lock_holders: number, lock_waiters: number, uptime_ms: number,
 *   software: string, problem: string, takes_no_part: ?string, in_other_ensemble: boolean, certificate_ends: number,
 *   clock_ms: number, level: number, level_held: number}} Member
 */
/**
 * @typedef {{members: Member[], voters: number, taking_part: number, more_may_fail: number, has_quorum: boolean,
 *   leader: ?string, hashes_agree: ?boolean}} Status
 */

export {};
