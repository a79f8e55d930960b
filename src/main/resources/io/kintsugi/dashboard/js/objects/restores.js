// Restores from a bucket's history: the dry run, the progress and the way back.
import { html, useEffect, useRef, useState } from '../lib.js';
import { fieldError, request, url, useResource } from '../api.js';
import { notifyChange } from '../events.js';
import { Card, ConfirmButton, Detail, DialogButton, Facts, Field, FormDialog, Loaded, ReadOnlyNotice, Status, Table, Time } from '../components.js';
import { useDemoted } from '../demotion.js';
import { zonedTime } from '../time-zone.js';
import * as format from '../format.js';
import { visibleName } from './location.js';

const DRY_RUN_POLL_MILLIS = 500;
const POLL_MILLIS = 2_000;
const LISTED_RESTORES = 5;

/**
 * @typedef {{to?: string, prefixes?: string[], keys?: string[], version_id?: string, remove_newer?: boolean}} Scope
 *   The body of a request. Without `to`, it brings back what is deleted now, or a deleted bucket as it was before it was emptied.
 * @typedef {{name: string, deletedId?: string | number}} Bucket
 */

export const CANCEL_RESTORE = 'What has been restored so far stays. You can undo it, or start again.';

export const cancelRestore = ({ bucket, id }) => request('DELETE', url`/api/v1/buckets/${bucket}/restores/${id}`);

/** Names exactly this bucket to the API. With its plain name, a time could select another one that has had the name. */
export const labelOf = ({ name, deletedId }) => `${name}~${deletedId || 'live'}`;

const OBSTACLES = {
  name: () => fieldError('as', 'Another bucket has this name now. Choose a different one.'),
  restore: () => new Error('The bucket is being restored. Wait for that to end, or stop it under Restores.'),
  replica: () => new Error('The bucket is a replica. Pause its replication first, on the Replication page.'),
};

function startRestore(bucket, scope) {
  return request('POST', url`/api/v1/buckets/${labelOf(bucket)}/restores`, scope).catch((error) => {
    throw OBSTACLES[error.details?.obstacle]?.() ?? error;
  });
}

function describeSelection({ prefixes = [], keys = [] }) {
  const names = [...prefixes.map((prefix) => (prefix.endsWith('/') ? prefix : `${prefix}…`)), ...keys];
  return names.length ? format.someOf(names.map(visibleName), 3) : 'The whole bucket';
}

const describeSource = ({ to }) => (to ? `As it was at ${zonedTime(to)}` : 'From deleted data');

const isCounted = (run) => ['done', 'incomplete'].includes(run?.state);

const describeUnreadable = (count, keys) => `${format.plural(count, 'version')}: ${format.someOf(keys.map(visibleName), 10)}`;

/** Starts a dry run and follows it to its end, or cancels it when the component goes. */
function useDryRun(bucket, scope) {
  const [state, setState] = useState({});
  useEffect(() => {
    let stopped = false;
    async function follow() {
      let run = await startRestore(bucket, { ...scope, dry_run: true, remove_newer: false });
      while (run.state === 'running') {
        setState({ data: run });
        await new Promise((resolve) => setTimeout(resolve, DRY_RUN_POLL_MILLIS));
        run = await (stopped ? cancelRestore(run) : request('GET', url`/api/v1/buckets/${run.bucket}/restores/${run.id}`));
      }
      if (!isCounted(run)) throw new Error(run.error ?? 'The dry run was cancelled.');
      setState({ data: run });
    }
    follow().catch((error) => setState({ error }));
    return () => (stopped = true);
  }, []);
  return state;
}

function DryRunResult({ run: { counts, left_behind: left, unreadable_keys: unreadable, to, warnings }, removesNewer }) {
  const objects = (count) => format.plural(count, 'object');
  const andVersions = (count) => (count > 0 ? ` and ${format.plural(count, 'old version')}` : '');
  return html`
    <div class="full dry-run">
      <${Facts} items=${[
        ['Come back', objects(counts.returned) + andVersions(counts.old_versions)],
        counts.hidden > 0 && ['Stay hidden by delete markers', objects(counts.hidden)],
        counts.unreadable > 0 && ['Unreadable', describeUnreadable(counts.unreadable, unreadable)],
        ['Change', objects(counts.changed)],
        ['Disappear', objects(removesNewer ? counts.newer : 0)],
        ['Stay as they are', objects(counts.unchanged + (removesNewer ? 0 : counts.newer))],
        to && ['Left behind', objects(left.objects) + andVersions(left.versions)],
      ]} />
    </div>
    ${warnings.map((warning) => html`<p class="full alert alert-warning">${warning}</p>`)}`;
}

/** @param {{bucket: Bucket, scope: Scope}} props */
function RestoreDialog({ bucket, scope, title = `Restore ${bucket.name}?` }) {
  const deleted = !!bucket.deletedId;
  const { data: run, error } = useDryRun(bucket, scope);
  const [removesNewer, setRemovesNewer] = useState(!!scope.remove_newer);
  const counted = isCounted(run);
  const demoted = useDemoted(bucket.name);
  async function restore(values) {
    const started = await startRestore(bucket, { ...scope, remove_newer: !!values.remove_newer, as: values.as });
    if (deleted) location.hash = url`#/buckets?bucket=${started.bucket}&history=true`;
    scrollTo(0, 0);
  }
  return html`
    <${FormDialog} title=${title} submitLabel="Restore" done="Restore started" readOnly=${!counted || demoted} onSubmit=${restore}>
      <${ReadOnlyNotice} demoted=${demoted} />
      <div class="full">
        <strong>${describeSelection(scope)}</strong>
        <${Detail}>${deleted && !scope.to ? `As it was before it was emptied${run?.to ? `, at ${zonedTime(run.to)}` : ''}, with the objects created since` : describeSource(scope)}<//>
      </div>
      ${error
        ? html`<div class="full alert alert-danger" role="alert">${error.message}</div>`
        : html`<p class="full" role="status">${counted ? 'Nothing has changed yet. The restore can be undone too.' : 'Counting what would change…'}</p>`}
      ${run && html`<${DryRunResult} run=${run} removesNewer=${removesNewer} />`}
      ${counted && run.counts.newer > 0 && html`
        <${Field} type="checkbox" name="remove_newer" value=${scope.remove_newer} onChange=${({ target }) => setRemovesNewer(target.checked)}
          label="Remove ${format.plural(run.counts.newer, 'object')} that did not exist then" />`}
      ${deleted && html`
        <${Field} name="as" label="Name of the bucket" value=${bucket.name} required
          help="Choose another if this one is in use again. The bucket returns without the settings that grant access or delete data,
            and under another name only for administrators, until you open it in its access settings." />`}
    <//>`;
}

/** Shows a dry run, and offers the restore. */
export const StartRestoreButton = ({ bucket, scope, style, children }) => html`
  <${DialogButton} style=${style} dialog=${html`<${RestoreDialog} bucket=${bucket} scope=${scope} />`}>${children}<//>`;

function RestoreActions({ restore }) {
  const { bucket, state, started, prefixes, keys, counts } = restore;
  if (state === 'running') {
    return html`<${ConfirmButton} label="Stop" title="Stop the restore?" action=${() => cancelRestore(restore)}>${CANCEL_RESTORE}<//>`;
  }
  const scope = { to: started, prefixes, keys, remove_newer: true };
  return counts.returned + counts.changed + counts.removed + counts.unreadable > 0 && html`
    <${DialogButton} dialog=${html`<${RestoreDialog} bucket=${{ name: bucket }} scope=${scope} title="Undo the restore, and all changes since?" />`}>Undo<//>`;
}

const COLUMNS = [
  ['Selection', (restore) => html`<span class="name">${describeSelection(restore)}</span><${Detail}>${describeSource(restore)}<//>`, 'subject'],
  ['State', ({ state }) => html`<${Status} value=${state === 'done' ? 'completed' : state} />`],
  ['Objects', ({ counts, unreadable_keys: unreadable, error }) => html`
    ${format.count(counts.returned)} came back, ${format.count(counts.changed)} changed, ${format.count(counts.removed)} removed,
    ${' '}${format.count(counts.unchanged + counts.newer)} kept
    <${Detail}>${counts.old_versions > 0 && `With ${format.plural(counts.old_versions, 'old version')}`}<//>
    <${Detail}>${counts.skipped > 0 && `${format.count(counts.skipped)} skipped, because a client changed them meanwhile`}<//>
    <${Detail}>${counts.unreadable > 0 && `Too few intact shards in ${describeUnreadable(counts.unreadable, unreadable)}`}<//>
    <${Detail}>${counts.acl_reduced > 0 && `${format.count(counts.acl_reduced)} without their public or withdrawn ACL entries`}<//>
    <${Detail}>${error}<//>`],
  ['Started', ({ started }) => html`<${Time} value=${started} />`],
  ['', (restore) => html`<${RestoreActions} restore=${restore} />`, 'row-actions'],
];

/** Lists the latest restores of a bucket, and reloads the page when one ends. */
export function RestoresCard({ name }) {
  const resource = useResource(url`/api/v1/buckets/${name}/restores`, [], POLL_MILLIS);
  const restores = resource.data?.restores.filter((restore) => !restore.dry_run);
  const ended = restores?.filter(({ state }) => state !== 'running').map(({ id }) => id).join();
  const known = useRef();
  useEffect(() => {
    if (known.current !== undefined) notifyChange();
    known.current = ended;
  }, [ended]);
  return restores?.length > 0 && html`
    <${Card} title="Restores" id="restores">
      <${Loaded} resource=${resource}>
        ${() => html`<${Table} rows=${restores} limit=${LISTED_RESTORES} columns=${COLUMNS} rowKey=${({ id }) => id} />`}
      <//>
    <//>`;
}
