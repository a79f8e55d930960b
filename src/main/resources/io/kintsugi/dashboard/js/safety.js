// Presents the node's safety verdict and the state of healing. The rules are the node's; this module
// decides only what to say when a request fails.
import { capitalize } from './advice.js';
import { plural, words } from './format.js';

/** The tone of each level of the verdict, from best to worst. */
export const LEVEL_TONES = { safe: 'success', info: 'info', warning: 'warning', unknown: 'secondary', critical: 'danger', lost: 'danger' };

const MAX_NAMES = 4;
const FROM_DATABASE = ['durability', 'trees', 'queue', 'alerts'];

/** The data of a `useResource` result, unless its latest request failed. */
export const current = (resource) => (resource?.error ? undefined : resource?.data);

export function names(items) {
  const more = items.length - MAX_NAMES;
  return more > 1 ? `${items.slice(0, MAX_NAMES).join(', ')} and ${more} more` : items.join(', ');
}

export const componentName = (name) => ({ gc: 'Garbage collection', heal: 'Healer', scst: 'SCST', vtl: 'VTL' })[name] ?? words(name);

export const fillTone = (used) => (used >= 0.95 ? 'danger' : used >= 0.8 ? 'warning' : 'accent');

/** The used share of the room that a layout has; 0 if there is no known limit. */
export function usedShare({ capacity_bytes: capacity, usable_bytes: usable }) {
  if (capacity == null) return 0;
  return capacity ? Math.max(0, 1 - usable / capacity) : 1;
}

/** Counts a bucket's objects that cannot be read, that have lost redundancy, and that only await an upload. */
export function countObjects(bucket) {
  const counts = { unreadable: 0, reduced: 0 };
  for (const [spare, objects] of Object.entries(bucket.objects_by_spare)) {
    if (Number(spare) < 0) counts.unreadable += objects;
    else if (Number(spare) < bucket.layout.m) counts.reduced += objects;
  }
  // Each storage class has its own parity.
  if (bucket.storage_classes) counts.reduced = bucket.storage_classes.reduce((sum, share) => sum + share.reduced_objects, -counts.unreadable);
  const uploading = bucket.awaiting_upload?.otherwise_intact ?? 0;
  return { ...counts, reduced: counts.reduced - uploading, uploading };
}

/** Returns why damage is not being repaired: `stopped`, `off` or nothing. */
export function healingObstacle({ status, healPolicy }) {
  if (current(status)?.subsystems.heal?.status === 'Stopped') return 'stopped';
  return current(healPolicy)?.auto_heal_enabled === false ? 'off' : undefined;
}

const healthyOrigin = (id, { origins }) =>
  current(origins)?.origins.find((origin) => origin.id === id && origin.health === 'healthy' && (origin.marker ?? 'ours') === 'ours');

/** Returns the outages that are still within the wait before a rebuild, the most imminent first. */
export function awaitingRebuild(inputs) {
  // No event announces that an origin is returning, so the list of origins may know it first.
  const down = current(inputs.outages)?.origins.filter(({ id, state }) => state === 'down' && !healthyOrigin(id, inputs)) ?? [];
  return down.toSorted((a, b) => a.rebuild_in_seconds - b.rebuild_in_seconds);
}

/** Returns why the shards of origins that are out cannot be rebuilt, if they cannot. */
export function blockedRebuild(outages) {
  const { blocked_by: code, message } = current(outages) ?? {};
  return code ? `${capitalize(message.replace(`${code}: `, ''))}.` : undefined;
}

/**
 * Drops the responses that may be outdated: those whose latest request failed, and while the database
 * is down those that come from it, because their requests can hang for a long time before they fail.
 */
export function withoutOutdated(responses) {
  // The health check also answers a caller whose session has ended, but without the components.
  const anonymous = responses.health.data && !responses.health.data.components;
  const inputs = anonymous ? { ...responses, health: { error: new Error('The session has ended.') } } : responses;
  const down = current(inputs.health)?.components.database?.status === 'unhealthy' && new Error('The database does not respond.');
  return Object.fromEntries(Object.entries(inputs).map(([name, input]) => {
    const error = input.error ?? (FROM_DATABASE.includes(name) && down);
    return [name, error ? { error } : input];
  }));
}

/** Returns the node's verdict, or an unknown one unless that is up to date. */
export function currentVerdict({ connected, health }) {
  const unknown = (detail, summary = 'The state of your data is unknown.') => ({ level: 'unknown', summary, detail, findings: [] });
  if (!connected) return unknown('The connection to the node is lost.');
  if (health.error) return unknown(health.error.message);
  if (!health.data) return unknown('', 'Checking your data…');
  return health.data.safety;
}

/** Describes the heal queue as a `value` and a `detail`. It is "Empty" only if nothing is waiting to be rebuilt. */
export function assessHealing(inputs) {
  const [queue, outages] = [current(inputs.queue), current(inputs.outages)];
  if (!queue) return {};
  const moves = queue.moves ?? 0;
  const tasks = Math.max(0, queue.queued + queue.waiting + queue.running - moves);
  // A rebuild is queued bit by bit.
  const open = tasks && Math.max(tasks, queue.current_rebuild?.segments_left ?? 0);
  const obstacle = healingObstacle(inputs);
  if (obstacle) return { value: words(obstacle), detail: open ? `${plural(open, 'segment')} waiting` : 'Damage is not repaired' };
  const [outage] = awaitingRebuild(inputs);
  if (queue.current_rebuild?.blocked_reason || outages?.blocked_by === 'NO_SPARE_DOMAIN') {
    return { value: 'Blocked: add a disk', detail: `No origin can take the rebuilt shards of ${plural(open || outages?.segments_waiting, 'segment')}.`, needsDisk: true };
  }
  if (open) return { value: plural(open, 'segment'), open, outage };
  if (!outages) return {};
  if (outages.blocked_by) return { value: 'Blocked', detail: `${plural(outages.segments_waiting, 'segment')} cannot be rebuilt yet` };
  if (outage) return { value: 'Waiting', outage };
  if (queue.unrecoverable) return { value: 'Stuck' };
  return { value: 'Empty', detail: moves ? 'Data is only being moved' : `${plural(queue.completed, 'heal')} completed` };
}
