// The JSON data of an instance's node, as "Registration and discovery" in docs/internals/protocol.md describes it.

import { isUtf8 } from 'node:buffer';
import type { CheckResult } from './check';
import {
  completeInstance,
  findFieldFault,
  type Health,
  type Instance,
  isName,
  isSmallNumber,
  isTag,
  MAX_LIST,
  takesTraffic,
} from './instance';

export const MAX_RECORD_BYTES = 64 << 10;
const MAX_DEPTH = 32;
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s{}[\],:]+/gs;
const UNIQUE_FIELDS = ['address', 'port', 'state', 'weight', 'zone', 'version', 'tags', 'metadata'];
const SHARING_FIELDS = ['expected', 'standby', 'leaving', 'own_drain'] as const;

/** The field through which processes with the same ID, address and port cooperate. */
export type Sharing = Partial<Record<(typeof SHARING_FIELDS)[number], boolean>>;

export interface ServiceRecord {
  instance: Instance;
  maintenance: string;
  sharing: Sharing;
  /** Only written: what the end of an operator's drain restores, and the checks that do not pass. */
  undrained?: Health;
  failures?: CheckResult[];
  /** A check gets no answer, and mass-expiry protection keeps the instance. */
  isProtected?: boolean;
  /** The leader has merged its host's health into the state. */
  hasHostCheck?: boolean;
  /** It is deregistered until its check passes again. */
  isDormant?: boolean;
}

/** An object, with the first value of each key. */
class Members extends Map<string, unknown> {
  /** The keys that occur more than once. */
  readonly repeated: string[] = [];
}

const members = (value: unknown) => (value instanceof Members ? value : undefined);
const trueOnly = (sharing: Sharing) => Object.fromEntries(Object.entries(sharing).filter(([, value]) => value));

export function encodeRecord({ instance, maintenance, undrained, failures = [], sharing }: ServiceRecord): string {
  const { address, port, health: state, weight, zone, version, tags, metadata } = instance;
  const optional = {
    zone,
    version,
    tags,
    metadata,
    maintenance,
    undrained_state: undrained ?? '',
    failed_checks: failures,
    sharing: trueOnly(sharing),
  };
  const present = Object.entries(optional).filter(([, value]) =>
    typeof value === 'string' ? value : Object.keys(value).length,
  );
  return JSON.stringify({ address, port, state, weight, ...Object.fromEntries(present) });
}

/** Replaces the field `sharing` of a valid record. The others keep their text, so that no number is rounded. */
export function withSharing(data: Buffer, sharing: Sharing): string {
  const text = data.toString();
  const kept = [];
  let [depth, start, isSharing] = [0, -1, false];
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (depth === 1 && start < 0 && token !== '}') {
      [start, isSharing] = [index, JSON.parse(token) === 'sharing'];
      continue;
    }
    depth += '{['.includes(token) ? 1 : '}]'.includes(token) ? -1 : 0;
    if (depth !== 1 || start < 0) continue;
    if (!isSharing) kept.push(text.slice(start, index + token.length));
    start = -1;
  }
  return `{${[...kept, `"sharing":${JSON.stringify(trueOnly(sharing))}`].join()}}`;
}

/** Unlike JSON.parse, which checks the syntax, it notes repeated keys and limits the depth. Objects become maps. */
function parse(text: string): unknown {
  JSON.parse(text);
  const tokens = text.match(TOKENS) ?? [];
  let at = 0;
  const next = (depth: number): unknown => {
    const token = tokens[at++]!;
    if (token[0] === '"' && !token.includes('\\')) return token.slice(1, -1);
    if (token !== '[' && token !== '{') {
      const value: unknown = JSON.parse(token);
      if (typeof value === 'string' && value.includes('\0')) throw new SyntaxError('a string contains U+0000');
      return typeof value === 'string' ? value.toWellFormed() : value;
    }
    if (depth === MAX_DEPTH) throw new SyntaxError('it is nested too deeply');
    const items = [];
    while (tokens[at] !== ']' && tokens[at] !== '}') items.push(next(depth + 1));
    if (tokens[at++] === ']') return items;
    const object = new Members();
    for (let i = 0; i < items.length; i += 2) {
      const key = items[i] as string;
      if (object.has(key)) object.repeated.push(key);
      else object.set(key, items[i + 1]);
    }
    return object;
  };
  return next(0);
}

const isOfCurator = (fields: Members) =>
  typeof fields.get('serviceType') === 'string' && typeof fields.get('registrationTimeUTC') === 'number';

/** Translates the fields of Apache Curator's ServiceInstance. */
function readCurator(fields: Members): void {
  const [payload, sslPort] = [fields.get('payload'), fields.get('sslPort')];
  const spring = members(members(payload)?.get('metadata'));
  const isDisabled = fields.get('enabled') === false || spring?.get('instance_status') === 'OUT_OF_SERVICE';
  fields.set('port', fields.get('port') ?? sslPort);
  if (isDisabled) fields.set('state', fields.get('state') ?? 'draining');
  const metadata = members(fields.get('metadata') ?? new Members());
  if (metadata?.size !== 0) return;
  fields.set('metadata', metadata);
  if (isSmallNumber(sslPort)) metadata.set('ssl_port', `${sslPort}`);
  for (const [key, value] of spring ?? members(payload) ?? new Map([['payload', payload]])) {
    const isUsable = typeof value === 'string' && isTag(key) && key !== '@class';
    if (isUsable && metadata.size < MAX_LIST && !metadata.has(key)) metadata.set(key, value);
  }
}

/** Returns nothing for a malformed record. */
export function decodeRecord(id: string, data: Buffer | null): ServiceRecord | undefined {
  let fields;
  try {
    fields =
      data && data.length <= MAX_RECORD_BYTES && isUtf8(data) && members(parse(data.toString().replace(/^\ufeff/, '')));
  } catch {
    return undefined;
  }
  if (!fields || fields.repeated.some((key) => UNIQUE_FIELDS.includes(key))) return undefined;
  if (isOfCurator(fields)) readCurator(fields);
  const field = (key: string) => fields.get(key) ?? undefined;
  const [metadata, consul] = [members(field('metadata')), members(field('consul'))];
  if (metadata?.repeated.length || !(isName(id) || consul || isOfCurator(fields))) return undefined;
  const [tags, moreTags] = [field('tags') ?? [], consul?.get('more_tags')];
  if (Array.isArray(tags) && Array.isArray(moreTags)) fields.set('tags', tags.concat(moreTags.filter(isTag)));
  const instance = completeInstance({
    id,
    address: field('address'),
    port: field('port'),
    health: field('state'),
    weight: field('weight'),
    zone: field('zone'),
    version: field('version'),
    tags: field('tags'),
    metadata: metadata ? Object.fromEntries(metadata) : field('metadata'),
  } as Partial<Instance>);
  if (findFieldFault(instance)) return undefined;
  const [maintenance, sharing, checks] = [field('maintenance'), members(field('sharing')), field('checks')];
  const results = Array.isArray(checks) ? checks.flatMap((check) => members(check) ?? []) : [];
  const hasCritical = (flag: string) =>
    results.some((check) => check.get('status') === 'critical' && check.get(flag) === true);
  return {
    instance,
    maintenance: typeof maintenance === 'string' ? maintenance : '',
    sharing: sharing ? Object.fromEntries(SHARING_FIELDS.map((key) => [key, sharing.get(key) === true])) : {},
    isProtected: hasCritical('protected'),
    hasHostCheck: results.some((check) => check.get('id') === '_host'),
    isDormant: hasCritical('dormant') && !takesTraffic(instance.health),
  };
}
