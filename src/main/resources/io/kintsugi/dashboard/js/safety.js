// Decides what the overview says about the data. These functions are pure: the verdict and the
// cards below it are computed from the same responses, and so cannot disagree.
import { count, plural, words } from './format.js';

/** From best to worst. `secondary` stands for unknown, which is worse than any known flaw. */
const TONES = ['success', 'info', 'warning', 'secondary', 'danger'];
const MAX_NAMES = 4;

/** What each input of the verdict is called when it cannot be loaded. */
const INPUTS = {
  durability: 'buckets',
  trees: 'trees',
  health: 'components',
  status: 'healing',
  healPolicy: 'healing',
  queue: 'healing',
  origins: 'origins',
  outages: 'outages',
  capacity: 'free space',
  alerts: 'alerts',
  tasks: 'tasks',
};

const FROM_DATABASE = ['durability', 'trees', 'queue', 'alerts', 'tasks'];

const rank = ({ tone }) => TONES.indexOf(tone);
const worstFirst = (findings) => findings.filter(Boolean).toSorted((a, b) => rank(b) - rank(a));
const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);
const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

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
  const uploading = bucket.awaiting_upload?.otherwise_intact ?? 0;
  return { ...counts, reduced: counts.reduced - uploading, uploading };
}

/**
 * The state of the data. If a concern takes over the headline, the `flaw`, if set, replaces the detail. A headline that speaks for
 * all data has an `aside`, which says the same about just the buckets or just the trees.
 *
 * @param lead if no damage is known, the start of a headline that a concern may complete
 */
const state = (tone, headline, detail, lead) => ({ tone, headline, detail, lead });
const intact = (tone, headline, detail) => ({ ...state(tone, headline, detail, 'Your data is intact'), aside: detail });

function describeTolerance(buckets, survives) {
  const nodeLosses = buckets.map((bucket) => bucket.survives_node_losses).filter((losses) => losses != null);
  const nodes = Math.min(...nodeLosses);
  const ofNodes = nodes < 1 ? ', but not that of a node' : `, or of ${plural(nodes, 'node')}`;
  return { nodes, tolerance: `Every object survives the loss of ${plural(survives, 'more origin')}${nodeLosses.length ? ofNodes : ''}.` };
}

/** Judges the objects in erasure-coded buckets; undefined if there are none. */
function assessBuckets(report) {
  const buckets = report.buckets.filter((bucket) => bucket.objects > 0);
  if (!buckets.length) return undefined;
  const total = (name) => sum(buckets, (bucket) => countObjects(bucket)[name]);
  const survives = Math.min(...buckets.map((bucket) => bucket.survives_losses));
  const unreachable = [...new Set(buckets.flatMap((bucket) => bucket.unreachable_origins ?? []))];
  if (total('unreadable')) {
    const advice = unreachable.length ? `Reconnect ${names(unreachable)} first.` : 'Too many of their shards are damaged.';
    return state('danger', `${plural(total('unreadable'), 'object')} cannot be read.`, advice);
  }
  const reduced = `${plural(total('reduced'), 'object has', 'objects have')} reduced redundancy.`;
  const uploading = `${plural(total('uploading'), 'object is', 'objects are')} still being uploaded to remote origins.`;
  if (survives < 1 && !total('reduced') && buckets.every((bucket) => bucket.layout.m > 0) && total('uploading')) {
    return intact('warning', 'Your newest data has no spare shard yet.', uploading);
  }
  if (survives < 1) {
    const detail = total('reduced') ? reduced : 'A bucket has no parity shards.';
    const aside = 'One more failure would lose objects.';
    return { ...state('danger', 'Your data is readable, but one more failure would lose some of it.', detail), aside };
  }
  const { nodes, tolerance } = describeTolerance(buckets, survives);
  if (total('reduced')) return { ...state('warning', `Your data is readable, but ${reduced}`, tolerance), aside: reduced };
  if (nodes < 1) return intact('warning', 'Your data is intact, but depends on every node.', tolerance);
  if (total('uploading')) return intact('info', 'Your data is intact, but not fully protected yet.', `${uploading} ${tolerance}`);
  return intact('success', 'Your data is safe.', `No damage is known. ${tolerance}`);
}

/** Judges one tree. `label` is the short form of `text`, which completes "The tree NAME …". */
export function assessTree({ origins, unreachable_origins: down, corrupt, unrecoverable, unreadable, verifying, verified_at: verified, replicas }) {
  const finding = (tone, label, text) => ({ tone, label, text });
  const copies = replicas?.fewest_copies;
  if (down.length >= origins.length) return finding('danger', 'Unreachable', 'cannot be reached');
  if (unrecoverable) {
    return finding('danger', `${count(unrecoverable)} corrupt`, `has ${plural(unrecoverable, 'corrupt file')} without an intact copy`);
  }
  if (down.length && !(copies > down.length)) {
    return finding('danger', 'Incomplete', `cannot reach ${names(down)}, so some of its files may be unavailable`);
  }
  if (down.length) return finding('warning', 'Source down', `cannot reach ${names(down)}`);
  if (corrupt) return finding('warning', `${count(corrupt)} corrupt`, `has ${plural(corrupt, 'corrupt copy', 'corrupt copies')}`);
  if (unreadable) return finding('warning', `${count(unreadable)} skipped`, `has ${plural(unreadable, 'path')} that could not be verified`);
  if (replicas?.missing) return finding('warning', 'Copies missing', `has ${plural(replicas.missing, 'file')} with too few copies`);
  if (replicas?.conflicts) {
    const differing = plural(replicas.conflicts, 'file that differs', 'files that differ');
    return finding('warning', plural(replicas.conflicts, 'conflict'), `has ${differing} between its sources`);
  }
  if (!verified) return finding('info', 'Not verified', verifying ? 'is being verified' : 'has not been verified yet');
  if (!replicas) return finding('info', 'Not counted', 'has not had its copies counted yet');
  if (copies === 1) return finding('info', 'Single copies', 'has files that exist only once');
  return finding('success', copies ? plural(copies - 1, 'loss', 'losses') : 'No files', 'is intact');
}

/** Judges all trees by the worst one; undefined if there are none. */
function assessTrees({ trees }) {
  if (!trees.length) return undefined;
  const [worst, ...others] = worstFirst(trees.map((tree) => ({ ...assessTree(tree), name: tree.name })));
  if (worst.tone === 'success') return intact('success', 'Your data is safe.', 'Every file in a tree was verified and has a second copy.');
  const flawed = others.filter(({ tone }) => tone !== 'success').map(({ name }) => name);
  const detail = flawed.length ? `See also ${names(flawed)} under Trees.` : '';
  const problem = `the tree ${worst.name} ${worst.text}.`;
  if (worst.tone !== 'info') return state(worst.tone, capitalize(problem), detail);
  const flaw = capitalize(problem);
  return { ...state('info', `No damage is known, but ${problem}`, detail, 'No damage is known'), flaw, aside: flaw };
}

/** Judges everything that is stored. The worst part gives the headline, and the others follow it. */
function assessData({ durability, trees, health }) {
  // A node can be configured to run without trees.
  const noTrees = trees.error && current(health) && !current(health).components.trees;
  const parts = [[durability, assessBuckets], ...(noTrees ? [] : [[trees, assessTrees]])].map(([resource, assess]) => {
    if (resource.error) return state('secondary', 'The state of your data is unknown.', resource.error.message);
    return resource.data ? assess(resource.data) : state('secondary', 'Checking your data…', '');
  });
  // Of two equally bad parts, one whose headline reassures must not come first.
  const [worst, other] = worstFirst(parts.filter(Boolean).toSorted((a, b) => !!a.aside - !!b.aside));
  if (!worst) return state('info', 'No objects are stored yet.', 'Create a bucket and upload a file, or connect an S3 client.', 'No objects are stored yet');
  if (!other || (other.headline === worst.headline && other.tone !== 'success')) return worst;
  if (worst.tone === 'success') return { ...worst, detail: `${worst.detail} ${other.detail}` };
  // Good news about one part would read as if it applied to the other.
  if (other.tone === 'success') return worst;
  return { ...worst, detail: `${worst.detail} ${other.aside ?? other.headline}`.trim(), lead: other.lead && worst.lead };
}

/**
 * Something that needs attention although the data may be intact.
 *
 * @param clause completes "Your data is intact, but …"
 * @param remedy names the control that deals with it
 */
const concern = (tone, clause, detail, remedy, extra) => ({ tone, clause, detail, remedy, ...extra });

/** Returns why damage is not being repaired: `stopped`, `off` or nothing. */
export function healingObstacle({ status, healPolicy }) {
  if (current(status)?.subsystems.heal?.status === 'Stopped') return 'stopped';
  return current(healPolicy)?.auto_heal_enabled === false ? 'off' : undefined;
}

function healingConcerns(inputs) {
  const unrecoverable = current(inputs.queue)?.unrecoverable;
  return [
    healingObstacle(inputs) === 'stopped' &&
      concern('warning', 'scanning and healing are stopped', 'Damage is neither found nor repaired.', 'start-system'),
    current(inputs.healPolicy)?.auto_heal_enabled === false &&
      concern('warning', 'automatic healing is off', 'Damage is not repaired, and drains do not advance.', 'enable-healing'),
    unrecoverable > 0 && concern('danger', `${plural(unrecoverable, 'segment')} cannot be rebuilt`, 'Too many shards are lost.', 'tasks'),
  ];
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

/** A rebuilt shard needs a failure domain that holds no other shard of its object. */
function lacksSpareOrigin({ origins, durability }) {
  const usable = current(origins)?.origins.filter((origin) => origin.role === 'shards' && origin.writable);
  const domains = new Set(usable?.map(({ domain }) => domain)).size;
  const affected = current(durability)?.buckets.filter((bucket) => bucket.unreachable_origins?.length) ?? [];
  return !!usable && affected.some(({ layout }) => layout.k + layout.m > domains);
}

function originConcerns(inputs) {
  const { origins, outages } = inputs;
  const all = current(origins)?.origins ?? [];
  const report = current(outages);
  const listed = new Set();
  function group(ids, condition, detail, remedy = 'origins') {
    const fresh = ids.filter((id) => !listed.has(id));
    fresh.forEach((id) => listed.add(id));
    return fresh.length > 0 && concern('warning', `${names(fresh)} ${fresh.length > 1 ? 'are' : 'is'} ${condition}`, detail, remedy, { origins: fresh, named: true });
  }
  const where = (test) => all.filter(test).map(({ id }) => id);
  const flagged = (flag) => where((origin) => origin.flags.includes(flag));
  const gone = report?.origins.filter(({ id, state }) => state === 'lost' || (state === 'out' && !healthyOrigin(id, inputs))).map(({ id }) => id) ?? [];
  const spare = lacksSpareOrigin(inputs) ? 'It needs a spare origin, so add one or replace the disk.' : '';
  return [
    group(awaitingRebuild(inputs).map(({ id }) => id).sort(), 'unavailable', spare, 'rebuild'),
    group(gone, 'out of service', blockedRebuild(outages) ?? 'The shards are rebuilt on other origins.'),
    group(flagged('disabled'), 'disabled'),
    group(where((origin) => origin.safe_mode_reason), 'in safe mode', 'Nothing is written or deleted there.'),
    group(flagged('device-failing'), 'on failing hardware'),
    group(flagged('read-only'), 'read-only'),
    group(where((origin) => origin.flags.includes('full') || (origin.total_bytes && origin.free_bytes < origin.total_bytes / 20)), 'almost full'),
    group(where((origin) => origin.health !== 'healthy'), 'not healthy'),
    group(flagged('stalled'), 'stalled'),
    group(flagged('budget-exhausted'), 'over the monthly budget'),
  ];
}

function poolConcerns({ durability, capacity }) {
  const report = current(durability);
  const used = Math.max(0, ...(current(capacity)?.layouts.map(usedShare) ?? []));
  const [shared] = report?.objects ? (report.shared_devices ?? []) : [];
  const weak = report?.buckets.filter((bucket) => bucket.warning && !bucket.unreachable_origins?.length) ?? [];
  return [
    fillTone(used) !== 'accent' && concern(fillTone(used), `the pool is ${Math.round(100 * used)}% full`, '', 'plan'),
    shared && concern('warning', 'some origins share a disk', `If the device ${shared.device} fails, ${names(shared.origins)} all fail.`, 'origins'),
    weak.length > 0 && concern('info', `${plural(weak.length, 'bucket')} could be protected better`, weak[0].warning),
  ];
}

/** What it means for a user if a component that reads and writes depend on is unhealthy, and the remedy. */
const FAILURES = {
  database: ['the database is down', 'nodes'],
  catalog: ['the catalog does not respond', 'system'],
  journal: ['the catalog is out of service', 'system'],
  storage: ['no origin is usable', 'origins'],
};

const isDatabaseDown = ({ health }) => current(health)?.components.database?.status === 'unhealthy';

/** For the built-in rules about an origin: whether its present state shows that the cause is gone. */
const ORIGIN_RECOVERIES = new Map(Object.entries({
  OriginDown: () => true,
  OriginDegraded: () => true,
  OriginDisabled: ({ flags }) => !flags.includes('disabled'),
  OriginInSafeMode: (origin) => !origin.safe_mode_reason,
  OriginReadOnly: ({ flags }) => !flags.includes('read-only'),
  OriginStalled: ({ flags }) => !flags.includes('stalled'),
}));

function hasRecovered({ rule, labels }, inputs) {
  if (rule === 'HealingStopped') return current(inputs.status) && current(inputs.healPolicy) && !healingObstacle(inputs);
  const origin = healthyOrigin(labels?.origin, inputs);
  return origin && ORIGIN_RECOVERIES.get(rule)?.(origin);
}

/** Rules are evaluated periodically on sampled metrics, so an alert learns of a recovery later than this page. */
function markRecovered(inputs) {
  const list = current(inputs.alerts);
  const mark = (alert) => (!alert.clear_since && hasRecovered(alert, inputs) ? { ...alert, clear_since: new Date().toISOString() } : alert);
  return list ? { ...inputs, alerts: { data: { ...list, alerts: list.alerts.map(mark) } } } : inputs;
}

/**
 * Drops the responses that may be outdated: those whose latest request failed, and while the database
 * is down those that come from it, because their requests can hang for a long time before they fail.
 * Marks the alerts that the other responses show to be over.
 */
export function withoutOutdated(responses) {
  // The health check also answers a caller whose session has ended, but without the components.
  const anonymous = responses.health.data && !responses.health.data.components;
  const inputs = anonymous ? { ...responses, health: { error: new Error('The session has ended.') } } : responses;
  const down = isDatabaseDown(inputs) && new Error('The database does not respond.');
  const fresh = Object.keys(INPUTS).map((name) => {
    const error = inputs[name].error ?? (FROM_DATABASE.includes(name) && down);
    return [name, error ? { error } : inputs[name]];
  });
  return markRecovered({ ...inputs, ...Object.fromEntries(fresh) });
}

function clusterConcern({ survives, findings: [{ reason, remedy }] }) {
  const outlook = { yes: 'needs attention', no: 'would not survive the loss of another machine', unknown: 'may not survive the loss of a machine' };
  return concern('warning', `the cluster ${outlook[survives]}`, `${reason} ${remedy}`, 'nodes');
}

/** Leaves out what another concern says more precisely. */
function componentConcerns(inputs, explained) {
  return Object.entries(current(inputs.health)?.components ?? {}).map(([name, { status, message }]) => {
    const stopped = current(inputs.status)?.subsystems[name];
    if (status === 'healthy' || (stopped?.status === 'Stopped' && !stopped.error_message)) return undefined;
    if (status !== 'unhealthy' && explained.includes(name)) return undefined;
    if (isDatabaseDown(inputs) && name !== 'database') return undefined;
    if (status === 'unhealthy' && FAILURES[name]) {
      const [failure, remedy] = FAILURES[name];
      return concern('danger', failure, name === 'database' ? 'Objects can be neither read nor written until it is back.' : message, remedy);
    }
    if (name === 'cluster') return clusterConcern(current(inputs.health).machine_loss);
    const clause = `the component "${componentName(name)}" ${{ unhealthy: 'has failed', unknown: 'does not respond' }[status] ?? 'is degraded'}`;
    return concern(status === 'unhealthy' ? 'danger' : 'warning', clause, message && capitalize(message));
  });
}

/** Acknowledged and silenced alerts count, because their cause remains. */
function alertConcerns({ alerts }) {
  const open = current(alerts)?.alerts.filter((alert) => alert.severity !== 'info') ?? [];
  const firing = open.filter((alert) => !alert.clear_since);
  const critical = firing.filter((alert) => alert.severity === 'critical');
  if (critical.length) return [concern('danger', `${plural(critical.length, 'critical alert is', 'critical alerts are')} open`, critical[0].title, 'alerts')];
  if (firing.length) return [concern('warning', `${plural(firing.length, 'alert is', 'alerts are')} open`, firing[0].title, 'alerts')];
  if (current(alerts)?.next_after) return [concern('warning', 'many alerts are open', '', 'alerts')];
  const detail = 'The cause is gone. An alert closes by itself once that has lasted a minute or two.';
  return [open.length > 0 && concern('info', `${plural(open.length, 'alert is', 'alerts are')} still closing`, detail)];
}

function taskConcerns({ tasks }) {
  const inState = (...states) => current(tasks)?.tasks.filter((task) => states.includes(task.state)) ?? [];
  const [failing, paused] = [inState('failing', 'stalled'), inState('paused')];
  return [
    failing.length > 0 && concern('warning', `${plural(failing.length, 'task keeps', 'tasks keep')} failing`, failing[0].reason, 'tasks'),
    paused.length > 0 && concern('info', `${plural(paused.length, 'task is', 'tasks are')} paused`, '', 'tasks'),
  ];
}

/** The data's own reports are judged by `assessData`. */
function missingInputs(inputs) {
  const others = Object.keys(INPUTS).filter((name) => name !== 'durability' && name !== 'trees');
  const failed = others.filter((name) => inputs[name].error);
  if (!failed.length) return [others.some((name) => !inputs[name].data) && concern('secondary', 'not everything has been checked yet')];
  const subjects = [...new Set(failed.map((name) => INPUTS[name]))].join(', ');
  return [concern('secondary', `the state of ${subjects} is unknown`, inputs[failed[0]].error.message)];
}

/** The concern as a sentence of its own. One that starts with a name keeps its spelling. */
export const sentence = ({ clause, named }) => `${named ? clause : capitalize(clause)}.`;

/**
 * Sums up the state of the system. It is "safe" only if every input is known and none gives a reason
 * for concern, and its tone is never better than that of any concern.
 *
 * @param responses `connected`, and a `useResource` result for each key of INPUTS
 * @return the `tone`, `headline` and `detail`, and the `concerns`, worst first
 */
export function assessSafety(responses) {
  const inputs = withoutOutdated(responses);
  if (!inputs.connected) return { ...state('secondary', 'The state of your data is unknown.', 'The connection to the node is lost.'), concerns: [] };
  const data = assessData(inputs);
  const origins = originConcerns(inputs).filter(Boolean);
  const explained = [
    ...(origins.length ? ['origins', 'storage'] : []),
    ...(current(inputs.trees)?.trees.some((tree) => tree.corrupt) ? ['trees'] : []),
    ...(current(inputs.outages)?.blocked_by || current(inputs.queue)?.unrecoverable ? ['heal'] : []),
  ];
  const concerns = worstFirst([
    ...healingConcerns(inputs),
    ...origins,
    ...componentConcerns(inputs, explained),
    ...alertConcerns(inputs),
    ...poolConcerns(inputs),
    ...taskConcerns(inputs),
    // An unknown state of the data already says that requests fail.
    ...(data.tone === 'secondary' ? [] : missingInputs(inputs)),
  ]);
  const [worst] = concerns;
  if (!worst || rank(worst) <= rank(data)) return { ...data, concerns };
  if (data.lead && worst.tone !== 'danger') {
    return { ...data, tone: worst.tone, headline: `${data.lead}, but ${worst.clause}.`, detail: data.flaw ?? data.detail, concerns };
  }
  // Reassurance must not stand next to a danger that may be about the same data.
  return { ...state(worst.tone, sentence(worst), data.lead ? '' : `${data.headline} ${data.detail}`), concerns };
}

/** Describes the heal queue as a `value` and a `detail`. It is "Empty" only if nothing is waiting to be rebuilt. */
export function assessHealing(inputs) {
  const [queue, outages] = [current(inputs.queue), current(inputs.outages)];
  if (!queue) return {};
  const tasks = queue.queued + queue.waiting + queue.running;
  // A rebuild is queued bit by bit.
  const open = tasks && Math.max(tasks, queue.current_rebuild?.segments_left ?? 0);
  const obstacle = healingObstacle(inputs);
  if (obstacle) return { value: words(obstacle), detail: open ? `${plural(open, 'segment')} waiting` : 'Damage is not repaired' };
  const [outage] = awaitingRebuild(inputs);
  if (open) return { value: plural(open, 'segment'), open, outage };
  if (!outages) return {};
  if (outages.blocked_by) return { value: 'Blocked', detail: `${plural(outages.segments_waiting, 'segment')} cannot be rebuilt yet` };
  if (outage) return { value: 'Waiting', outage };
  if (queue.unrecoverable) return { value: 'Stuck' };
  return { value: 'Empty', detail: `${plural(queue.completed, 'heal')} completed` };
}
