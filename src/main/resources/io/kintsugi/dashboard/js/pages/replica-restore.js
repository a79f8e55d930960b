// Restores one bucket of the primary from its replica.
import { html, useState } from '../lib.js';
import { fieldError, request, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { ActionButton, Card, Facts, Field, FormDialog, Status, Table } from '../components.js';
import * as format from '../format.js';
import { momentsOf, zonedTime, zoneName } from '../time-zone.js';
import { ISSUE_COLUMNS } from './imports.js';

const POLL_MILLIS = 2_000;
const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const COUNTS = { restored: 'restored', removed: 'removed', unchanged: 'unchanged', newer: 'newer and kept', skipped: 'written meanwhile', failed: 'failed',
  hidden: 'behind a delete marker', acl_reduced: 'without their public or withdrawn ACL entries' };
const LEFT_BEHIND = { left_objects: 'deleted object', left_versions: 'old version' };

function start({ to, occurrence, ...values }) {
  const moment = to && momentsOf(to)[occurrence ?? 0];
  if (to && !moment) throw fieldError('to', 'The clocks skipped this time. Choose another one.');
  return request('POST', '/api/v1/replication/restore', { ...values, to: moment && new Date(moment).toISOString() });
}

const cancel = () => request('POST', '/api/v1/replication/restore/cancel');

/** A time of the repeated hour at the end of daylight saving time needs a choice between its two zones. */
function TimeFields() {
  const [moments, setMoments] = useState([]);
  const options = moments.map((millis, index) => [`${index}`, `${zoneName(millis)}, ${index ? 'after' : 'before'} the clocks went back`]);
  return html`
    <${Field} half name="to" type="datetime-local" step="1" label="Restore to (${ZONE})" help="Optional for a deleted bucket."
      onInput=${({ target }) => setMoments(target.value ? momentsOf(target.value) : [])} />
    ${moments.length > 1 && html`<${Field} name="occurrence" label="This time occurred twice" options=${options} />`}`;
}

export const ReplicaRestoreDialog = () => html`
  <${FormDialog} title="Restore a bucket from the replica" submitLabel="Restore" onSubmit=${start}>
    <${Field} half name="bucket" label="Bucket" required help="If it was deleted, do not create it again." />
    <${TimeFields} />
    <${Field} name="endpoint" type="url" label="S3 endpoint of the replica" required placeholder="https://replica:9001" help="As this site reaches it." />
    <${Field} name="ca_certificates" type="textarea" rows="2" label="Certificate to trust"
      help="In PEM format, for a private authority. A single node's self-signed certificate needs no entry." />
    <${Field} name="remove_newer" type="checkbox" label="Also remove objects that were created later" />
  <//>`;

export function LatestReplicaRestore() {
  const restore = useResource('/api/v1/replication/restore', [], POLL_MILLIS).data?.restore;
  if (!restore) return null;
  const { bucket, state, to, reason, counts, issues, history_complete: complete } = restore;
  const left = Object.entries(LEFT_BEHIND).filter(([name]) => counts[name]).map(([name, noun]) => format.plural(counts[name], noun));
  const tone = state === 'done' ? (complete && !left.length ? 'success' : 'warning') : undefined;
  const objects = Object.entries(COUNTS).filter(([name]) => counts[name]).map(([name, text]) => `${format.count(counts[name])} ${text}`);
  return html`
    <${Card} title="Restore of ${bucket} from the replica" id="replica-restore"
      actions=${state === 'running' && html`<${ActionButton} action=${cancel} done="Cancelled">Cancel restore<//>`}>
      <${Facts} items=${[
        ['State', html`<${Status} value=${state} tone=${tone} /> <${Advice} text=${reason} />`],
        ['Restore to', to ? zonedTime(to) : 'Before its deletion'],
        ['Objects', objects.join(', ') || 'None'],
        left.length > 0 && ['Left behind', `${left.join(' and ')}. The bucket's History on the replica offers other times.`],
        complete === false && ['History', 'The replica has not retained all that was deleted since that time, so objects may be missing.'],
        restore.was_deleted && complete != null && ['Settings', 'The bucket is back without its Allow statements, ACL, lifecycle rules and storage classes.'],
      ]} />
      <${Table} rows=${issues} columns=${ISSUE_COLUMNS} />
    <//>`;
}
