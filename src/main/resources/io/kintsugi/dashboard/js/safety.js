import { plural } from './format.js';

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

function verdict(tone, headline, detail) {
  return { tone, headline, detail };
}

/**
 * Summarizes the durability report in one sentence. An unknown or outdated report is never safe.
 *
 * @param durability a `useResource` result
 */
export function assessSafety({ data, error }, connected) {
  if (error || !connected) {
    const reason = error?.message ?? 'The connection to the node is lost.';
    return verdict('secondary', 'The state of your data is unknown.', reason);
  }
  if (!data) return verdict('secondary', 'Checking your data…', 'Waiting for the durability report.');
  const buckets = data.buckets.filter((bucket) => bucket.objects > 0);
  if (!buckets.length) {
    return verdict('info', 'No objects are stored yet.', 'Create a bucket and upload a file, or connect an S3 client.');
  }
  const total = (name) => buckets.reduce((sum, bucket) => sum + countObjects(bucket)[name], 0);
  const survives = Math.min(...buckets.map((bucket) => bucket.survives_losses));
  const unreachable = [...new Set(buckets.flatMap((bucket) => bucket.unreachable_origins ?? []))];
  const outage = unreachable.length ? `Unreachable: ${unreachable.join(', ')}. ` : '';
  if (total('unreadable')) {
    const advice = outage ? 'Reconnect these origins first.' : 'Too many of their shards are damaged.';
    return verdict('danger', `${plural(total('unreadable'), 'object')} cannot be read.`, outage + advice);
  }
  const reduced = `${plural(total('reduced'), 'object has', 'objects have')} reduced redundancy.`;
  const uploading = `${plural(total('uploading'), 'object is', 'objects are')} still being uploaded to remote origins.`;
  if (survives < 1 && !total('reduced') && buckets.every((bucket) => bucket.layout.m > 0) && total('uploading')) {
    return verdict('warning', 'Your newest data has no spare shard yet.', uploading);
  }
  if (survives < 1) {
    const detail = total('reduced') ? reduced : 'A bucket has no parity shards.';
    return verdict('danger', 'Your data is readable, but one more failure would lose some of it.', outage + detail);
  }
  const nodeLosses = buckets.map((bucket) => bucket.survives_node_losses).filter((losses) => losses != null);
  const nodes = Math.min(...nodeLosses);
  const nodeTolerance = nodes < 1 ? ', but not that of a node' : `, or of ${plural(nodes, 'node')}`;
  const tolerance = `Every object survives the loss of ${plural(survives, 'more origin')}${nodeLosses.length ? nodeTolerance : ''}.`;
  if (total('reduced')) return verdict('warning', `Your data is readable, but ${reduced}`, outage + tolerance);
  if (nodes < 1) return verdict('warning', 'Your data is intact, but depends on every node.', tolerance);
  if (data.shared_devices?.length) {
    const [{ device, origins }] = data.shared_devices;
    const risk = `${origins.length} origins are on the device ${device}. If it fails, they all fail.`;
    return verdict('warning', 'Your data is intact, but some origins share a disk.', `${tolerance} ${risk}`);
  }
  if (total('uploading')) return verdict('info', 'Your data is intact, but not fully protected yet.', `${uploading} ${tolerance}`);
  return verdict('success', 'Your data is safe.', `No damage is known. ${tolerance}`);
}

/** Adds the failed services to a verdict. A danger to the data keeps the headline. */
export function withServices(safety, services) {
  if (!services || services.status === 'healthy') return safety;
  const problem = `Not working: ${services.message}`;
  if (safety.tone !== 'success' && safety.tone !== 'info') return { ...safety, detail: `${safety.detail} ${problem}` };
  return verdict('warning', 'The system is degraded.', `${safety.headline} ${problem}`);
}
