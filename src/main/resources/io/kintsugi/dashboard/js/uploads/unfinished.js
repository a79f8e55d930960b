// Multipart uploads that were not completed. Their parts take space, but no listing of objects shows them.
import { html, useState } from '../lib.js';
import { request, url, useResource } from '../api.js';
import { ActionButton, Detail, Dialog, DialogButton, Empty, Icon, Loaded, Table, Time } from '../components.js';
import * as format from '../format.js';
import { callsOf } from './calls.js';
import { ownsUpload } from './queue.js';

const PAGE_SIZE = 20;

function useUnfinished(bucket, prefix, after) {
  const [, path] = callsOf(bucket).list(prefix, PAGE_SIZE);
  return useResource(path + (after ? url`&after=${after.key}&after_id=${after.id}` : ''));
}

const ofOthers = (page) => page.uploads.filter(({ id }) => !ownsUpload(id));

function StoredSize({ bucket, upload }) {
  const [, path] = callsOf(bucket).get(upload.key, upload.id);
  return format.bytes(useResource(path, [], 0).data?.size);
}

/** Asks in place, because one dialog cannot open another. */
function DiscardButton({ bucket, upload }) {
  const [asking, setAsking] = useState(false);
  if (!asking) return html`<button type="button" class="btn btn-sm btn-default" onClick=${() => setAsking(true)}>Discard</button>`;
  return html`
    <button type="button" class="btn btn-sm btn-default" onClick=${() => setAsking(false)}>Keep</button>
    <${ActionButton} style="btn-sm btn-danger" action=${() => request(...callsOf(bucket).abort(upload.key, upload.id))} done="Upload discarded">
      Delete its parts
    <//>`;
}

function UnfinishedDialog({ bucket, prefix }) {
  const [after, setAfter] = useState();
  const columns = [
    ['File', (upload) => html`
      <span class="name">${upload.key.slice(prefix.length)}</span>
      <${Detail}>${upload.expires_when_idle ? 'Discarded a day after its last part' : 'Started over S3; kept unless an expiry rule ends it'}<//>`, '', 'key'],
    ['Started', (upload) => html`<${Time} value=${upload.created_at} />`, '', 'created_at'],
    ['Stored', (upload) => html`<${StoredSize} bucket=${bucket} upload=${upload} />`, 'number'],
    ['', (upload) => html`<${DiscardButton} bucket=${bucket} upload=${upload} />`, 'row-actions'],
  ];
  return html`
    <${Dialog} title="Unfinished uploads" wide>
      <p class="card-body mb-0">
        These uploads to this folder were interrupted, or are still running elsewhere. Their parts take space. If you discard one that is
        running, it fails.
      </p>
      <${Loaded} resource=${useUnfinished(bucket, prefix, after)}>
        ${(page) => html`
          <${Table} rows=${ofOthers(page)} columns=${columns} rowKey=${(upload) => upload.id} partial=${!!after || page.truncated}
            empty=${html`<${Empty} icon="check-circle" title="No unfinished uploads" />`} />
          ${(after || page.truncated) && html`
            <footer>
              ${after && html`<button type="button" class="btn btn-default" onClick=${() => setAfter()}>First page</button>`}
              ${page.truncated && html`<button type="button" class="btn btn-default" onClick=${() => setAfter(page.uploads.at(-1))}>Next page</button>`}
            </footer>`}`}
      <//>
    <//>`;
}

/** Appears only if the folder has unfinished uploads other than those of this tab. */
export function UnfinishedUploadsButton({ bucket, prefix }) {
  const { data } = useUnfinished(bucket, prefix);
  const count = data ? ofOthers(data).length : 0;
  return count > 0 && html`
    <${DialogButton} style="btn-default" dialog=${html`<${UnfinishedDialog} bucket=${bucket} prefix=${prefix} />`}>
      <${Icon} name="hourglass-split" /> ${data.truncated ? 'Unfinished uploads' : format.plural(count, 'unfinished upload')}
    <//>`;
}
