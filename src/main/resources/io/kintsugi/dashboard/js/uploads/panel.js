import { html, useEffect, useState } from '../lib.js';
import { session } from '../api.js';
import { Detail, Icon, Progress } from '../components.js';
import * as format from '../format.js';
import { abandon, canRetry, cancel, clear, doneBytes, isActive, isUnfinished, queue, resolveConflicts, retry } from './queue.js';

const PAGE_SIZE = 30;

/** The statuses in the order of the list, with their icons and tones. */
const STATUSES = {
  running: ['arrow-up-circle', 'info'],
  conflict: ['question-circle', 'warning'],
  failed: ['exclamation-circle', 'danger'],
  queued: ['clock', 'secondary'],
  done: ['check-circle', 'success'],
  skipped: ['dash-circle', 'secondary'],
  cancelled: ['dash-circle', 'secondary'],
};

const sum = (uploads, bytesOf) => uploads.reduce((total, upload) => total + bytesOf(upload), 0);
const sizeOf = (upload) => upload.transfer.file.size;

const Button = ({ onClick, label, children }) =>
  html`<button type="button" class="btn btn-sm btn-default" aria-label=${label} onClick=${onClick}>${children}</button>`;

function describe({ status, transfer, error, bytesPerSecond }) {
  const size = transfer.key.endsWith('/') ? 'Empty folder' : format.bytes(transfer.file.size);
  if (status === 'failed') return error.message;
  if (status === 'conflict') return 'A file with this name exists.';
  if (status === 'done') return `${size} · in ${transfer.bucket.name}`;
  if (status !== 'running') return `${size} · ${format.words(status)}`;
  if (transfer.finishing) return `${size} · Storing`;
  return `${format.bytes(transfer.sentBytes)} of ${size} · ${transfer.waitReason ?? `${format.bytes(bytesPerSecond ?? 0)}/s`}`;
}

function Row({ upload }) {
  const { status, transfer, path } = upload;
  const [icon, tone] = STATUSES[status];
  return html`
    <li class="tone-${tone}">
      <${Icon} name=${icon} />
      <div>
        <strong>${path}</strong>
        ${status === 'running' && html`<${Progress} fraction=${transfer.sentBytes / transfer.file.size} label="Upload of ${path}" />`}
        <${Detail}>${describe(upload)}<//>
      </div>
      <div class="actions">
        ${status === 'conflict' && html`
          <${Button} label="Replace ${path}" onClick=${() => resolveConflicts([upload], 'replace')}>Replace<//>
          <${Button} label="Skip ${path}" onClick=${() => resolveConflicts([upload], 'skip')}>Skip<//>`}
        ${canRetry(upload) && html`<${Button} label="Retry ${path}" onClick=${() => retry([upload])}>Retry<//>`}
        ${isUnfinished(upload) && status !== 'conflict' && !transfer.finishing && html`
          <${Button} label="Cancel ${path}" onClick=${() => cancel([upload])}>Cancel<//>`}
      </div>
    </li>`;
}

function title(groups, reading) {
  const count = (status) => groups[status]?.length ?? 0;
  const active = count('running') + count('queued');
  if (active) return `Uploading ${format.plural(active, 'file')}`;
  if (reading) return 'Reading folders';
  const others = [['conflict', 'waiting for you'], ['failed', 'failed'], ['skipped', 'skipped'], ['cancelled', 'cancelled']]
    .filter(([status]) => count(status))
    .map(([status, label]) => `${format.count(count(status))} ${label}`);
  return [`${format.plural(count('done'), 'file')} uploaded`, ...others].join(', ');
}

function TotalProgress({ uploads, bytesPerSecond }) {
  const counted = uploads.filter((upload) => isActive(upload) || upload.status === 'done');
  const [done, total] = [sum(counted, doneBytes), sum(counted, sizeOf)];
  const remaining = bytesPerSecond > 0 ? ` · ${format.duration((total - done) / bytesPerSecond)} left` : '';
  return html`
    <div class="upload-summary">
      <div>
        <${Progress} fraction=${done / total} label="All uploads" />
        <${Detail}>${format.bytes(done)} of ${format.bytes(total)} · ${format.bytes(bytesPerSecond)}/s${remaining}<//>
      </div>
      <${Button} onClick=${() => cancel(uploads)}>Cancel all<//>
    </div>`;
}

const ConflictPrompt = ({ uploads, count }) => html`
  <div class="upload-summary notice tone-warning" role="alert">
    <div>
      <strong>${format.plural(count, 'file exists', 'files exist')} already</strong>
      <${Detail}>Replaced content is lost unless the bucket keeps versions. “All” includes the files that are still queued.<//>
    </div>
    <div class="actions">
      <${Button} onClick=${() => resolveConflicts(uploads, 'replace')}>Replace all<//>
      <${Button} onClick=${() => resolveConflicts(uploads, 'skip')}>Skip all<//>
    </div>
  </div>`;

const FailureNotice = ({ failed }) => html`
  <div class="upload-summary notice tone-danger" role="alert">
    <div><strong>${format.plural(failed.length, 'upload')} failed</strong></div>
    ${failed.some(canRetry) && html`<${Button} onClick=${() => retry(failed)}>Retry failed<//>`}
  </div>`;

function UploadList({ groups }) {
  const [limit, setLimit] = useState(PAGE_SIZE);
  const sorted = [].concat(...Object.keys(STATUSES).map((status) => groups[status] ?? []));
  return html`
    <ul tabindex="0" aria-label="Files">
      ${sorted.slice(0, limit).map((upload) => html`<${Row} key=${upload.id} upload=${upload} />`)}
      ${sorted.length > limit && html`
        <li>
          <div class="detail">${format.count(sorted.length - limit)} more</div>
          <${Button} onClick=${() => setLimit(limit + PAGE_SIZE)}>Show more<//>
        </li>`}
    </ul>`;
}

/** Shows the uploads of this tab on every page. */
export function UploadPanel({ hidden }) {
  const { uploads, reading, bytesPerSecond } = queue.use();
  const [expanded, setExpanded] = useState(true);
  useEffect(() => () => session.get() || abandon(), []);
  if (hidden || (!uploads.length && !reading)) return null;
  const groups = Object.groupBy(uploads, (upload) => upload.status);
  const active = uploads.some(isActive);
  return html`
    <section class="upload-panel card" id="uploads" aria-label="Uploads">
      <div class="card-header">
        <h2 aria-live=${active ? 'off' : 'polite'}>${title(groups, reading)}</h2>
        <button type="button" class="btn btn-icon" aria-label="List of files" aria-expanded=${expanded} onClick=${() => setExpanded(!expanded)}>
          <${Icon} name=${expanded ? 'chevron-down' : 'chevron-up'} />
        </button>
        ${!active && !reading && !groups.conflict && html`<button type="button" class="btn-close" aria-label="Close uploads" onClick=${clear}></button>`}
      </div>
      ${active && html`<${TotalProgress} uploads=${uploads} bytesPerSecond=${bytesPerSecond} />`}
      ${groups.conflict && html`<${ConflictPrompt} uploads=${uploads} count=${groups.conflict.length} />`}
      ${groups.failed && html`<${FailureNotice} failed=${groups.failed} />`}
      ${expanded && uploads.length > 0 && html`<${UploadList} groups=${groups} />`}
    </section>`;
}
