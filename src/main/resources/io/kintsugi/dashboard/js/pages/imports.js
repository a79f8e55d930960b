import { html } from '../lib.js';
import { request, url, useResource } from '../api.js';
import { Advice } from '../advice.js';
import {
  ActionButton, Card, ConfirmButton, Detail, DialogButton, Empty, Facts, Icon, Loaded, PageHeader, Progress, Stat, Status, Table, Time,
} from '../components.js';
import { FilteredTable } from '../filtered-table.js';
import * as format from '../format.js';
import { IamImport } from './iam-import.js';
import { ChangeImportDialog, NewImportDialog, importLink, intervalLabel } from './import-dialogs.js';

const POLL_MILLIS = 2_000;

const ACTIVITIES = { 'dry-run': 'Counting', copy: 'Copying', compare: 'Comparing', verify: 'Verifying', finish: 'Finishing' };
const PASS_NAMES = { 'dry-run': 'Dry run', copy: 'Copy', compare: 'Comparison', verify: 'Verification' };
const ISSUE_NAMES = { 'customer-key': 'Encrypted with SSE-C', 'new-etag': 'New ETag', changed: 'Changed meanwhile', setting: 'Bucket setting', hidden: 'Not listed', locked: 'Stays at the source', 'no-space': 'No space' };

const hasEnded = (job) => job.state === 'finished' || job.state === 'cancelled';
const isDryRun = (job) => job.steps.includes('dry-run') || job.pass?.kind === 'dry-run';

/** Returns a sentence if users were asked for and some or all are not here, else null. */
function missingUsers({ users, pass }) {
  if (!users || !pass) return null;
  if (pass.left_out_users == null) return pass.ended_at ? 'No users or keys were imported.' : null;
  const { count, names } = pass.left_out_users;
  return count ? `Left out: ${names.join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}. The notes say why.` : null;
}

function State({ job }) {
  if (job.state === 'running') {
    return job.reason ? html`<${Status} tone="warning">${job.failed_attempts ? 'Retrying' : 'Waiting'}<//>` : html`<${Status} tone="info">${ACTIVITIES[job.steps[0]]}<//>`;
  }
  if (job.state === 'idle') {
    return job.pass?.errors > 0 ? html`<${Status} tone="warning">Has errors<//>` : html`<${Status} tone="info">Ready to finish<//>`;
  }
  if (job.state === 'finished') {
    const clean = job.pass?.ended_at && job.pass.kind !== 'copy' && !job.pass.errors && !missingUsers(job);
    return html`<${Status} tone=${clean ? 'success' : 'warning'}>${isDryRun(job) ? 'Dry run done' : 'Finished'}<//>`;
  }
  return html`<${Status} value=${job.state} />`;
}

function PassProgress({ job: { pass, progress } }) {
  if (!pass) return html`<${Detail}>Not started<//>`;
  const left = progress?.eta_seconds != null ? `, ${format.duration(progress.eta_seconds)} left` : '';
  return html`
    <${Progress} label="Done" fraction=${pass.ended_at ? 1 : progress?.fraction ?? (pass.bytes / pass.total_bytes || 0)} />
    <${Detail}>
      ${PASS_NAMES[pass.kind]}: ${format.count(pass.versions)}${' '}
      ${pass.total_versions == null ? 'versions so far' : `of ${format.plural(pass.total_versions, 'version')} (${format.bytes(pass.total_bytes)})`}
      ${progress && `, ${format.bytes(progress.bytes_per_second)}/s${left}`}
    <//>`;
}

/** Returns the tone and text of what the import has achieved, or null while that is open. */
function conclusionOf(job) {
  const { state, pass, reason } = job;
  const errors = format.plural(pass?.errors, 'error');
  if (state === 'failed') return ['danger', `The import has stopped. ${reason ?? ''} Remove the cause, then resume it.`];
  if (state === 'cancelled') return ['secondary', `The import was cancelled. What it has copied remains.${job.move ? ' What it has moved exists only here.' : ''}`];
  if (state === 'running') return reason ? ['warning', job.failed_attempts ? `The import keeps trying. ${reason}` : reason] : null;
  if (state === 'paused') return null;
  const complete = Boolean(pass?.ended_at);
  if (complete && pass.kind === 'dry-run') {
    const size = `${format.plural(pass.copied, 'version')} (${format.bytes(pass.copied_bytes)})`;
    return [pass.errors || missingUsers(job) ? 'warning' : 'success', `Nothing was copied. ${job.move ? 'A move' : 'An import'} would copy ${size}${pass.errors ? `, with ${errors}` : ''}.`];
  }
  const verified = complete && pass.kind !== 'copy';
  if (verified && !pass.errors) {
    const notes = pass.notes ? ` Read its ${format.plural(pass.notes, 'note')} below.` : '';
    const switching = missingUsers(job) ? 'Applications whose users are missing cannot switch yet.' : 'Applications can switch to this store.';
    const next = state === 'finished' ? switching : 'To cut over, stop its writers and choose Finish.';
    return [missingUsers(job) ? 'warning' : 'success', `The verification ${pass.kind === 'verify' ? 'read every copy back and ' : ''}found no difference from the source.${notes} ${next}`];
  }
  if (state === 'finished') return ['warning', verified ? `Finished although the verification found ${errors}.` : `Finished without a verification. ${reason ?? ''}`];
  if (verified) return ['danger', `The verification found ${errors}. Catch up or remove the causes, then try again.`];
  if (pass?.errors) return ['warning', `The last pass had ${errors}, so the copy differs from the source. ${reason ?? ''}`];
  if (job.move) return ['info', 'The old versions are moved. To move the current ones, stop all applications that use these buckets and choose Finish.'];
  return ['info', 'The buckets are copied, but not verified. To cut over, stop the applications that write to the source and choose Finish.'];
}

function ImportActions({ job }) {
  const { id, state } = job;
  const control = (action) => () => request('POST', url`/api/v1/imports/${id}/actions`, { action });
  async function remove() {
    await request('DELETE', url`/api/v1/imports/${id}`);
    location.hash = '#/import';
  }
  const lifecycle = 'Lifecycle rules of the imported buckets then apply, counted from the original times, and may delete old objects.';
  if (hasEnded(job)) {
    return html`
      ${isDryRun(job) && html`<${DialogButton} style="btn-primary" dialog=${html`<${NewImportDialog} previous=${job} />`}>Import for real<//>`}
      <${ConfirmButton} style="btn-default" label="Delete" title="Delete ${id}?" action=${remove} done="Deleted ${id}">
        This deletes the report.${!isDryRun(job) && ' The imported buckets stay.'}${state === 'cancelled' && !isDryRun(job) && ` ${lifecycle}`}
      <//>`;
  }
  const stopped = state === 'paused' || state === 'failed';
  const button = (action, label) => html`<${ActionButton} key=${action} style="btn-default" action=${control(action)}>${label}<//>`;
  return html`
    ${stopped ? button('resume', 'Resume') : button('pause', 'Pause')}
    ${state === 'idle' && [button('sync', 'Catch up'), button('verify', 'Verify')]}
    <${DialogButton} style="btn-default" dialog=${html`<${ChangeImportDialog} job=${job} />`}>Change<//>
    <${ConfirmButton} style="btn-default" label="Cancel import" title="Cancel ${id}?" action=${control('cancel')} done="Cancelled ${id}">
      The import stops for good and forgets the source's keys. What it has copied remains, and may be incomplete.
    <//>
    ${!isDryRun(job) && (stopped || (state === 'idle' && job.pass?.errors > 0)) && html`
      <${ConfirmButton} style="btn-default" label="Finish as it is" title="Finish ${id} as it is?" confirmName=${id} action=${control('force-finish')}>
        It ${job.move ? 'moves the current versions, and deletes them at the source,' : 'catches up once more'} if the source is reachable. Whatever still differs stays so, and the import cannot be continued. ${lifecycle}
      <//>`}
    ${!isDryRun(job) && !stopped && !job.steps.includes('finish') && html`
      <${ConfirmButton} style="btn-primary" label="Finish" title="Finish ${id}?" confirmName=${job.move ? id : undefined} action=${control('finish')}>
        ${job.move ? 'First stop all applications that use these buckets. The move then deletes each current version at the source, once its copy is safe here.'
          : 'First stop the applications that write to the source. The import catches up once more and compares every copy with the source.'}
        ${' '}If nothing differs, it ends for good and forgets the source's keys. ${lifecycle}
      <//>`}`;
}

function PassStats({ pass, move }) {
  const dryRun = pass.kind === 'dry-run';
  return html`
    <div class="stats">
      <${Stat} label="Versions examined" value=${format.count(pass.versions)}><${Detail}>${format.bytes(pass.bytes)}<//><//>
      ${(dryRun || pass.kind === 'copy') && html`
        <${Stat} label=${dryRun ? 'To copy' : 'Copied in this pass'} value=${format.count(pass.copied)}>
          <${Detail}>${format.bytes(pass.copied_bytes)}; ${format.count(pass.deleted)} deleted<//>
        <//>`}
      ${move && !dryRun && html`
        <${Stat} label="Moved, and deleted at the source" value=${format.count(pass.freed)}><${Detail}>${format.bytes(pass.freed_bytes)}<//><//>`}
      <${Stat} label="Errors" value=${format.count(pass.errors)}><${Detail}>${format.plural(pass.notes, 'note')}<//><//>
    </div>`;
}

export const ISSUE_COLUMNS = [
  ['Object', ({ bucket, key, version_id: version }) => html`
    <span class="name">${key == null ? bucket || 'All buckets' : `${bucket}/${key}`}</span><${Detail}>${version && version !== 'null' && `Version ${version}`}<//>`, 'subject', (issue) => `${issue.bucket}/${issue.key ?? ''}`],
  ['Kind', ({ code, error }) => html`<${Status} tone=${error ? 'danger' : 'secondary'}>${ISSUE_NAMES[code] ?? format.words(code)}<//>`, '', 'code'],
  ['Details', (issue) => html`<${Advice} text=${issue.message} />`, 'text-break'],
];

function Issues({ pass: { issues, errors, notes } }) {
  return html`
    <${Card} title="Errors and notes" id="issues">
      ${issues.length < errors + notes && html`<div class="outdated">These are the first ${issues.length}. The node's log has all of them.</div>`}
      <${FilteredTable} noun="errors and notes" rows=${issues.toSorted((a, b) => b.error - a.error)} columns=${ISSUE_COLUMNS}
        textOf=${({ bucket, key, code, message }) => [`${bucket}/${key ?? ''}`, code, message]}
        empty=${html`<${Empty} icon="check2-circle" title="None in this pass" />`} />
    <//>`;
}

function Space({ space: { layout, free_bytes: free, buckets } }) {
  const fits = (bytes) => free == null || bytes <= free;
  const total = buckets.reduce((sum, bucket) => sum + bucket.disk_bytes, 0);
  const columns = [
    ['Bucket', (row) => html`<span class="name">${row.bucket}</span>`, '', 'bucket'],
    ['To copy', (row) => format.bytes(row.bytes), 'number', 'bytes'],
    ['Needs on the disks', (row) => format.bytes(row.disk_bytes), 'number', 'disk_bytes'],
    ['Fits now', (row) => (fits(row.disk_bytes) ? 'Yes' : html`<${Status} tone="danger">No<//>`)],
  ];
  return buckets.length > 0 && html`
    <${Card} title="Space" id="space">
      <${Table} rows=${buckets} columns=${columns} rowKey=${(row) => row.bucket} />
      <footer class="detail">
        With layout ${layout}, all need ${format.bytes(total)}${free != null && ` of the ${format.bytes(free)} that are free`}.
        ${!fits(total) && ' Add space, or repeat the dry run as a move, which frees space as it goes.'}
      </footer>
    <//>`;
}

function Plan({ plan }) {
  const bytes = (label, field) => [label, (row) => format.bytes(row[field]), 'number', field];
  const columns = [
    ['Bucket', (row) => html`<span class="name">${row.bucket}</span>`, '', 'bucket'],
    bytes('Old versions', 'old_bytes'),
    bytes('Current', 'current_bytes'),
    bytes('Locked', 'locked_bytes'),
    ['Unavailable for', (row) => (plan.fits ? format.duration(row.unavailable_seconds) : '–'), 'number', 'unavailable_seconds'],
  ];
  const room = plan.room_bytes == null ? '' : ` of the ${format.bytes(plan.room_bytes)} that are free`;
  const reserve = plan.reserve_bytes ? `, besides a reserve of ${format.bytes(plan.reserve_bytes)} for MinIO` : '';
  const verdict = plan.fits ? `It fits, and takes about ${format.duration(plan.seconds)} at ${format.bytes(plan.bytes_per_second)}/s.` : 'It does not fit.';
  return html`
    <${Card} title="Plan" id="plan">
      <${Table} rows=${plan.buckets} columns=${columns} rowKey=${(row) => row.bucket} />
      <footer class="detail">${`At its peak the move needs ${format.bytes(plan.peak_bytes)}${room}${reserve}. ${verdict}`}</footer>
    <//>`;
}

/** @param children what becomes of the copies if they are kept */
export function HeldDeletions({ bucket, versions, onDecision, children }) {
  const decide = (field, value = bucket) => () => onDecision({ [field]: value });
  const count = format.plural(versions, 'version');
  return html`
    <div class="alert alert-danger" role="status">
      <p>The source has lost ${count} of <strong>${bucket}</strong>, and this store may have the last copy. The errors below have the details.</p>
      <div class="actions">
        <${ConfirmButton} style="btn-default" label="Keep the copies" title="Keep the copies in ${bucket}?" action=${decide('keep_copies')} done="Keeping the copies in ${bucket}">
          ${children} Later changes at the source are followed again.
        <//>
        <${ConfirmButton} style="btn-default" label="Confirm the deletions" title="Delete the copies in ${bucket}?" confirmName=${bucket}
          action=${decide('confirm_deletions', `${bucket}:${versions}`)} done="Confirmed the deletions in ${bucket}">
          This deletes the ${count} that the source no longer has. Without soft delete, it cannot be undone.
        <//>
      </div>
    </div>`;
}

function ImportReport({ job }) {
  const [tone, conclusion] = conclusionOf(job) ?? [];
  const next = job.steps.slice(1).map((step) => ACTIVITIES[step].toLowerCase());
  const decide = (decision) => request('POST', url`/api/v1/imports/${job.id}/actions`, { action: 'sync', ...decision });
  return html`
    ${conclusion && html`<div class="alert alert-${tone}" id="conclusion" role="status"><${Advice} text=${conclusion} /> ${missingUsers(job)}</div>`}
    ${!hasEnded(job) && Object.entries(job.pass?.held_buckets ?? {}).map(([bucket, versions]) => html`
      <${HeldDeletions} key=${bucket} bucket=${bucket} versions=${versions} onDecision=${decide}>
        They stay until you delete them here, or the source writes their keys again.
      <//>`)}
    ${(job.pass?.deletions ?? []).map(({ bucket, versions, since }) => html`
      <div class="alert alert-info deleted-copies" key=${bucket}>
        ${`Deleted ${format.plural(versions, 'version')} in ${bucket} that the source no longer has. Each is retained for at least seven days. To go back once the import has ended, restore the bucket to ${new Date(since).toLocaleString(undefined, { timeZoneName: 'short' })} in its `}
        <a href=${url`#/buckets?bucket=${bucket}&history=true`}>History</a>.
      </div>`)}
    <${Card} id="import">
      <${Facts} items=${[
        ['State', html`<${State} job=${job} /><${Detail}>${next.length > 0 && `Then ${next.join(', ')}`}<//>`],
        [job.pass ? `Pass ${job.pass.number}` : 'Progress', html`<${PassProgress} job=${job} />`],
        ['Buckets', job.buckets.join(', ') || 'All'],
        ...(job.prefix ? [['Key prefix', job.prefix]] : []),
        ['At the source', job.move ? 'Moved versions are deleted' : 'Nothing is changed'],
        ['Users and keys', job.users ? missingUsers(job) ?? (job.pass?.left_out_users ? 'Included' : 'Not examined yet') : 'Not included'],
        ['Bandwidth', job.bytes_per_second ? `At most ${format.bytes(job.bytes_per_second)}/s` : 'No limit'],
        ...(hasEnded(job) ? [] : [['Catches up', intervalLabel(job.interval)]]),
        ...(job.lag_seconds == null ? [] : [['Lag', format.duration(job.lag_seconds)]]),
        ['Started', html`<${Time} value=${job.created_at} />`],
      ]} />
    <//>
    ${job.pass && html`<${PassStats} pass=${job.pass} move=${job.move} />${job.pass.plan && html`<${Plan} plan=${job.pass.plan} />`}${job.pass.space && html`<${Space} space=${job.pass.space} />`}<${Issues} pass=${job.pass} />`}`;
}

function ImportDetails({ id }) {
  const job = useResource(url`/api/v1/imports/${id}`, [], POLL_MILLIS);
  return html`
    <a href="#/import">← All imports</a>
    <${PageHeader} title=${id} subtitle=${job.data && `From ${job.data.endpoint}`}>${job.data && html`<${ImportActions} job=${job.data} />`}<//>
    <${Loaded} resource=${job}>${(data) => html`<${ImportReport} job=${data} />`}<//>`;
}

const COLUMNS = [
  ['Import', (job) => html`<a class="name" href=${importLink(job.id)}>${job.id}</a><${Detail}>${job.endpoint}<//>`, 'subject'],
  ['State', (job) => html`<${State} job=${job} /><${Detail}><${Advice} text=${job.reason} /><//>`],
  ['Progress', (job) => html`<${PassProgress} job=${job} />`, 'meter'],
  ['Errors', (job) => format.count(job.pass?.errors), 'number', (job) => job.pass?.errors],
  ['Started', (job) => html`<${Time} value=${job.created_at} />`, '', 'created_at'],
  ['', (job) => html`<a class="btn btn-sm btn-default" href=${importLink(job.id)}>Manage</a>`, 'row-actions'],
];

function ImportList() {
  const list = useResource('/api/v1/imports', [], POLL_MILLIS);
  const empty = html`
    <${Empty} icon="box-arrow-in-down" title="No imports">
      Copy buckets with their versions and settings from MinIO, AWS or another S3 server, while it stays in use.
    <//>`;
  return html`
    <${Card} id="imports">
      <${Loaded} resource=${list}>
        ${({ imports }) => html`<${Table} rows=${imports.toReversed()} columns=${COLUMNS} rowKey=${(job) => job.id} empty=${empty} />`}
      <//>
    <//>`;
}

export function ImportPage({ query }) {
  const id = query.get('id') ?? '';
  if (/^[\w-]+$/.test(id)) return html`<${ImportDetails} id=${id} />`;
  return html`
    <${PageHeader} title="Import" subtitle="Move data and users here from MinIO or another S3 server">
      <${DialogButton} style="btn-primary" dialog=${html`<${NewImportDialog} />`}><${Icon} name="plus-lg" /> New import<//>
    <//>
    <${ImportList} />
    <${Card} title="Users from an archive" id="import"><${IamImport} /><//>`;
}
