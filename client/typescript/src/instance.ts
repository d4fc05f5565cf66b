// The instances of services, and the rules for their fields.

import { isHost, wildcardVersion } from './address';
import { isPrintable } from './arguments';
import { SynodError } from './errors';

/** The state of an instance. Only `passing` and `warning` instances receive traffic. */
export type Health = 'passing' | 'warning' | 'starting' | 'critical' | 'draining';

/** One provider of a service. */
export interface Instance {
  /** Unique in the service; ADDRESS-PORT by default. */
  readonly id: string;
  /** A host name or IP address. By default, and for a wildcard, this host's address towards the ensemble. */
  readonly address: string;
  readonly port: number;
  /** `passing` by default. */
  readonly health: Health;
  /** Its share of the traffic, from 1 to 65535; 100 by default. */
  readonly weight: number;
  readonly zone: string;
  readonly version: string;
  /** At most 64 in a registration. */
  readonly tags: readonly string[];
  /** At most 64 entries. The object has no prototype, so every key is data. */
  readonly metadata: Readonly<Record<string, string>>;
  /** Its session has expired or its checks get no answer, so it may be dead. */
  readonly silent: boolean;
}

/** The fields that a program may set. */
export type InstanceFields = Partial<Omit<Instance, 'silent'>>;

/** From best to worst. */
export const HEALTHS: readonly Health[] = ['passing', 'warning', 'starting', 'critical', 'draining'];
export const MAX_LIST = 64;
const NAME_RULE = '1 to 63 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit';

export const isName = (name: unknown) => typeof name === 'string' && /^[A-Za-z0-9][\w.-]{0,62}$/.test(name);

/** Whether the value can be a tag or a metadata key. */
export const isTag = (value: unknown) => value !== '' && isPrintable(value);

export function isSmallNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= 65535;
}

export function takesTraffic(health?: Health): boolean {
  return health === 'passing' || health === 'warning';
}

export function lacksAddress({ address }: Instance): boolean {
  return address === '' || (typeof address === 'string' && wildcardVersion(address) > 0);
}

export function servicePath(service: string): string {
  if (!isName(service)) throw new SynodError('BAD_PATH', `the name of a service has ${NAME_RULE}`);
  return `/services/${service}`;
}

export function defaultId({ address, port }: Instance): string {
  const host = `${address}`.replace(/[^\w.-]/g, '-').replace(/^[._-]+/, '');
  return `${host.slice(0, 62 - `${port}`.length)}-${port}`;
}

/** Returns an immutable copy with the defaults. */
export function completeInstance(fields: Partial<Instance>): Instance {
  const { id = '', address = '', port = 0, health = 'passing', weight = 100, zone = '', version = '' } = fields;
  const { tags = [], metadata = {}, silent = false } = fields;
  const isObject = Object.prototype.toString.call(metadata) === '[object Object]';
  return Object.freeze({
    id,
    address,
    port,
    health,
    weight,
    zone,
    version,
    silent,
    tags: Array.isArray(tags) ? Object.freeze([...(tags as string[])]) : tags,
    metadata: isObject ? Object.freeze(Object.assign(Object.create(null) as object, metadata)) : metadata,
  });
}

/** Returns the rule that keeps an instance from `completeInstance` from being registered, if any. */
export function findFault(instance: Instance): string | undefined {
  const fault = findFieldFault(instance);
  if (fault) return fault;
  if (!isName(instance.id)) return `the ID must have ${NAME_RULE}`;
  return instance.tags.length > MAX_LIST ? 'a registration has at most 64 tags' : undefined;
}

/** Like `findFault`, with the rules that also hold for the instances of other protocols. */
export function findFieldFault(instance: Instance): string | undefined {
  const { address, port, weight, health, zone, version, tags, metadata } = instance;
  const isValue = (value: unknown) => typeof value === 'string' && value.isWellFormed() && !value.includes('\0');
  if (!isHost(address) || lacksAddress(instance))
    return 'the address must be a host name or IP address, without port or brackets';
  if (!isSmallNumber(port) || !isSmallNumber(weight)) return 'the port and the weight must be integers from 1 to 65535';
  if (!HEALTHS.includes(health)) return `the health must be one of ${HEALTHS.join(', ')}`;
  if (!isPrintable(zone) || !isPrintable(version)) return 'the zone and the version must be printable strings';
  if (!Array.isArray(tags) || !tags.every(isTag)) {
    return 'the tags must be an array of printable strings that are not empty';
  }
  const entries = metadata && Object.getPrototypeOf(metadata) === null && Object.entries(metadata);
  const isEntry = ([key, value]: unknown[]) => isTag(key) && isValue(value);
  if (!entries || entries.length > MAX_LIST || !entries.every(isEntry)) {
    return 'the metadata must be an object of at most 64 strings without NUL, under printable keys that are not empty';
  }
  return undefined;
}
