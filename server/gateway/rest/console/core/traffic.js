// Derives request rates and latencies from successive readings of /metrics.

/** @typedef {{member: string, ms: number, requests: Map<string, number>, buckets: Map<number, number>}} Reading */
/** @typedef {{ms: number, member?: number, http?: number, dns?: number, p50?: number, p99?: number}} Sample */

const GAP_MS = 15000; // an average over a longer time would hide that nothing was measured
const BUCKET = /^synod_request_duration_seconds_bucket\{door="(\w+)",operation="([^"]*)",le="([^"]+)"\} (\d+)$/gm;

/** The member also counts the requests that its gateways send on, so the series must not be added up. */
const SERIES = new Map([
  ["native", "member"],
  ["zookeeper", "member"],
  ["http", "http"],
  ["consul", "http"],
  ["dns", "dns"],
]);

/** What monitoring sends, this console included. */
const MONITORING = new Set([
  "status",
  "members",
  "access",
  "quota",
  "login",
  "GET /metrics",
  "GET /metrics/services",
  "GET /v1/status",
  "GET /v1/members",
  "GET /v1/permissions",
  "GET /v1/inventory",
  "GET /v1/quotas",
]);

/**
 * @template K
 * @param {Map<K, number>} sums
 * @param {K} key
 * @param {number} value
 */
const add = (sums, key, value) => sums.set(key, (sums.get(key) ?? 0) + value);

/**
 * @param {string} text  OpenMetrics
 * @param {number} ms
 * @returns {Reading}
 */
export function parseReading(text, ms) {
  const reading = {
    member: /^synod_member_id (\d+)$/m.exec(text)?.[1] ?? "",
    ms,
    requests: new Map(),
    buckets: new Map(),
  };
  for (const [, api, operation, bound, count] of text.matchAll(BUCKET)) {
    if (MONITORING.has(operation)) continue;
    if (bound === "+Inf") add(reading.requests, SERIES.get(api), Number(count));
    if (SERIES.get(api) === "member") add(reading.buckets, bound === "+Inf" ? Infinity : Number(bound), Number(count));
  }
  return reading;
}

/**
 * Interpolate within a bucket, as Prometheus does.
 * @param {number[][]} buckets  [upper bound, cumulative count], ascending
 * @param {number} share
 */
function quantile(buckets, share) {
  const rank = share * (buckets.at(-1)?.[1] ?? 0);
  if (rank === 0) return undefined;
  const index = buckets.findIndex(([, count]) => count >= rank);
  const [low, below] = buckets[index - 1] ?? [0, 0];
  const [high, count] = buckets[index];
  return high === Infinity ? low : low + ((high - low) * (rank - below)) / (count - below);
}

/**
 * The sample has no values after a gap or a restart, or if a load balancer has chosen another member.
 * @param {Reading | undefined} before
 * @param {Reading} now
 * @returns {Sample}
 */
export function sampleBetween(before, now) {
  if (!before || before.member !== now.member || now.ms <= before.ms || now.ms - before.ms > GAP_MS)
    return { ms: now.ms };
  const [member, http, dns] = ["member", "http", "dns"].map(
    (name) => (((now.requests.get(name) ?? 0) - (before.requests.get(name) ?? 0)) * 1000) / (now.ms - before.ms),
  );
  const buckets = [...now.buckets].map(([bound, count]) => [bound, count - (before.buckets.get(bound) ?? 0)]);
  if (Math.min(member, http, dns, ...buckets.map(([, count]) => count)) < 0) return { ms: now.ms };
  return { ms: now.ms, member, http, dns, p50: quantile(buckets, 0.5), p99: quantile(buckets, 0.99) };
}
