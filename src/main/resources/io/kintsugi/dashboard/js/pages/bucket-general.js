import { html, useEffect, useRef, useState } from '../lib.js';
import { can, fieldError, request, url, useResource } from '../api.js';
import { Card, Detail, DialogButton, Facts, Field, FormDialog, Progress, Time } from '../components.js';
import { parseIfEdited } from '../edits.js';
import { describeRetained } from '../objects/deletion.js';
import * as format from '../format.js';
import { updateBucket } from './bucket-layout.js';
import { retainedAmount } from './bucket-soft-delete.js';
import { TagsCard } from './bucket-tags.js';

const DELETE_BATCH = 100;

/** Returns the objects of a bucket, with the delete markers, uploads and retained versions if a quota counts those. */
export const countedObjects = ({ usage, quota }) => (quota?.max_objects ? usage.counted_objects : usage.objects);

/** Returns the size of a bucket, with the retained data if a quota counts that. */
export const countedBytes = ({ usage, quota }) => usage.bytes + (quota?.max_bytes ? usage.retained_bytes - usage.covered_bytes : 0);

/** Returns the change for a limit that was shown in a field. Null keeps it. */
export function toLimit(typed, shown, parse) {
  const value = parseIfEdited(String(typed ?? ''), shown, null, parse);
  return value === undefined ? 'none' : value;
}

function QuotaDialog({ bucket: { name, quota, usage } }) {
  const size = quota?.max_bytes ? format.bytes(quota.max_bytes) : '';
  const count = String(quota?.max_objects ?? '');
  function save(values) {
    const limits = { max_bytes: toLimit(values.max_bytes, size), max_objects: toLimit(values.max_objects, count, Number) };
    return updateBucket(name, { quota: limits });
  }
  return html`
    <${FormDialog} title="Quota of ${name}" submitLabel="Save" done="Quota saved" onSubmit=${save}>
      <${Field} half name="max_bytes" label="Size" value=${size} placeholder="No limit; for example 500 GB" help="Now ${format.bytes(usage.bytes + usage.retained_bytes)}" />
      <${Field} half name="max_objects" label="Object versions" type="number" min="1" value=${count} placeholder="No limit"
        help="Now ${format.count(usage.counted_objects)}" />
      <p class="full detail">Old versions, retained data, delete markers and unfinished uploads count, and parity does not. Writes beyond a limit fail; nothing is deleted.</p>
    <//>`;
}

function Usage({ label, show, used, limit }) {
  if (!limit) return html`${show(used)}<${Detail}>No quota<//>`;
  return html`${show(used)} of ${show(limit)}<${Progress} fraction=${used / limit} label=${label} tone=${used >= limit ? 'danger' : 'accent'} />`;
}

function UsageCard({ bucket, readOnly }) {
  const { usage, quota } = bucket;
  const change = html`<${DialogButton} dialog=${html`<${QuotaDialog} bucket=${bucket} />`}>Set quota<//>`;
  return html`
    <${Card} title="Usage" id="usage" actions=${can('admin') && !readOnly && change}>
      <${Facts} items=${[
        ['Size', html`<${Usage} label="Size" show=${format.bytes} used=${countedBytes(bucket)} limit=${quota?.max_bytes} />`],
        [bucket.versioning ? 'Objects and old versions' : 'Objects',
          html`<${Usage} label="Objects" show=${format.count} used=${countedObjects(bucket)} limit=${quota?.max_objects} />`],
        ...(usage.part_bytes ? [['Unfinished uploads', format.bytes(usage.part_bytes)]] : []),
        (bucket.soft_delete || usage.retained_objects > 0) && ['Retained by soft delete', html`${retainedAmount(bucket)}<${Detail}>${quota && 'Counts for the quota'}<//>`],
        ['Created', html`<${Time} value=${bucket.created_at} />`],
      ]} />
    <//>`;
}

/**
 * Deletes every version and delete marker that no lock or policy protects, and throws if any is left.
 *
 * @param onlyMarkers true if the user was told that the bucket has no objects
 * @param onProgress is given the number deleted, and returns false to stop
 */
async function emptyBucket(name, onlyMarkers, onProgress) {
  let deleted = 0;
  const kept = { count: 0 };
  for (;;) {
    // Each page starts after the last version that stays.
    const { key = '', version_id: version = '' } = kept.last ?? {};
    const { versions } = await request('GET', url`/api/v1/buckets/${name}/versions?limit=${DELETE_BATCH}&after=${key}&after_version=${version}`);
    if (!versions.length) break;
    if (onlyMarkers && versions.some((entry) => !entry.delete_marker)) throw new Error('Objects have been added to the bucket meanwhile.');
    if (!onProgress(deleted)) throw new Error('Stopped.');
    const objects = versions.map((entry) => ({ key: entry.key, version_id: entry.version_id }));
    const result = await request('POST', url`/api/v1/buckets/${name}/delete`, { objects });
    const isRefused = (entry) => result.refused.some((other) => other.key === entry.key && other.version_id === entry.version_id);
    deleted += result.deleted;
    kept.count += result.refused.length;
    kept.first ??= result.refused[0];
    kept.last = objects.findLast(isRefused) ?? kept.last;
  }
  if (kept.count) {
    const counts = `${format.plural(deleted, 'version was', 'versions were')} deleted, and ${format.count(kept.count)} could not be`;
    throw new Error(`${counts}, such as ${kept.first.key}. ${kept.first.message}.`);
  }
}

/** Tells current objects from old versions if one page of the listing has them all. */
function Contents({ bucket: { name, usage, versioning } }) {
  const page = useResource(versioning ? url`/api/v1/buckets/${name}/versions` : null, [], 0).data;
  const size = format.bytes(usage.bytes - usage.part_bytes);
  if (!versioning) return `${format.plural(usage.objects, 'object')} (${size})`;
  if (!page || page.next) return `${format.count(usage.objects)} objects and old versions (${size})`;
  const versions = page.versions.filter((version) => !version.delete_marker);
  const current = versions.filter((version) => version.latest).length;
  return `${format.plural(current, 'object')} and ${format.plural(versions.length - current, 'old version')} (${size})`;
}

/** @param keepsBucket whether only the contents are deleted */
function DeleteDialog({ settings: { name, bucket, object_lock: lock }, keepsBucket }) {
  const [deleted, setDeleted] = useState();
  const open = useRef(true);
  useEffect(() => () => (open.current = false), []);
  const hasObjects = bucket.usage.objects > 0;
  function onProgress(count) {
    setDeleted(count);
    return open.current;
  }
  async function run({ confirmation }) {
    if (confirmation !== name) throw fieldError('confirmation', `Type ${name} to confirm.`);
    if (hasObjects || bucket.versioning) await emptyBucket(name, !hasObjects, onProgress).finally(() => setDeleted(undefined));
    if (keepsBucket) return;
    if (!open.current) throw new Error('Stopped.');
    await request('DELETE', url`/api/v1/buckets/${name}`);
    location.hash = '#/buckets';
  }
  const retained = describeRetained(bucket.soft_delete?.seconds);
  const verb = keepsBucket ? 'Empty' : 'Delete';
  return html`
    <${FormDialog} title="${verb} the bucket ${name}?" submitLabel="${verb} bucket" danger onSubmit=${run}
      done=${keepsBucket ? 'Bucket emptied' : 'Bucket deleted'}>
      <p class="full">
        ${hasObjects ? html`This deletes <strong><${Contents} bucket=${bucket} /></strong>${retained ? '' : ' for good'}.` : 'The bucket has no objects.'}
        ${!keepsBucket && ' Its policy, rules and unfinished uploads are deleted with it.'}
        ${hasObjects && lock?.enabled && ' Locked versions stay, and so does the bucket while it has any; everything else is deleted.'}
        ${retained && ` ${retained}`}
      </p>
      <${Field} name="confirmation" label=${html`Type <code>${name}</code> to confirm`} required />
      ${deleted !== undefined && html`
        <div class="full" role="status">
          <${Progress} fraction=${deleted / bucket.usage.objects} label="Deleted" tone="danger" />
          <${Detail}>${`${format.count(deleted)} deleted. Keep this dialog open; closing it stops the deletion.`}<//>
        </div>`}
    <//>`;
}

function DeleteCard({ settings }) {
  const { usage, quota } = settings.bucket;
  const keptByQuota = quota && !can('admin');
  const button = (label, keepsBucket) =>
    html`<${DialogButton} dialog=${html`<${DeleteDialog} settings=${settings} keepsBucket=${keepsBucket} />`}>${label}<//>`;
  return html`
    <${Card} title="Delete" id="delete" actions=${[usage.objects > 0 && button('Empty bucket', true), !keptByQuota && button('Delete bucket', false)]}>
      <div class="card-body">
        ${keptByQuota
          ? 'Only an administrator can delete a bucket that has a quota.'
          : describeRetained(settings.bucket.soft_delete?.seconds) || 'Deleted objects and versions cannot be restored.'}
      </div>
    <//>`;
}

export const GeneralTab = ({ settings, allows }) => html`
  <div class="columns even">
    <${UsageCard} bucket=${settings.bucket} readOnly=${settings.replica || settings.demoted} />
    ${!settings.name.startsWith('.') && html`
      <div>
        <${TagsCard} settings=${settings} allows=${allows} />
        ${allows('DeleteBucket') && html`<${DeleteCard} settings=${settings} />`}
      </div>`}
  </div>`;
