import { html } from '../lib.js';
import { can, canWriteTo, request, url, useResource } from '../api.js';
import { withLinkKey } from '../session-keys.js';
import { ActionButton, Card, ConfirmButton, Detail, Empty, Facts, Icon, Loaded, PageHeader, Status, Table, Time, toneOf } from '../components.js';
import { UploadControls } from '../uploads.js';
import * as format from '../format.js';

const PAGE_SIZE = 100;

/** Describes the bucket or tree that the page shows. */
function locate(query) {
  const isTree = query.has('tree');
  const name = query.get(isTree ? 'tree' : 'bucket');
  const link = isTree ? url`#/buckets?tree=${name}` : url`#/buckets?bucket=${name}`;
  const api = isTree ? url`/api/v1/trees/${name}` : url`/api/v1/buckets/${name}`;
  return { name, isTree, link, api, content: (key) => api + url`/content?key=${key}` };
}

function Breadcrumbs({ bucket, path }) {
  let prefix = '';
  const folders = (path.match(/[^/]*\//g) ?? []).map((folder) => [folder.slice(0, -1) || '/', (prefix += folder)]);
  return html`
    <nav aria-label="Breadcrumb">
      <ol class="breadcrumb">
        <li class="breadcrumb-item"><a href="#/buckets">Buckets</a></li>
        <li class="breadcrumb-item"><a href=${bucket.link}>${bucket.name}</a></li>
        ${folders.map(([name, target]) => html`<li class="breadcrumb-item"><a href=${bucket.link + url`&prefix=${target}`}>${name}</a></li>`)}
      </ol>
    </nav>`;
}

function Folder({ bucket, prefix, after }) {
  const listing = useResource(
    `${bucket.api}/${bucket.isTree ? 'files' : 'objects'}?delimiter=/&limit=${PAGE_SIZE}` +
      (prefix ? url`&prefix=${prefix}` : '') + (after ? url`&after=${after}` : ''));
  const columns = [
    ['Name', ({ key, folder }) => html`
      <a class="name" href=${bucket.link + (folder ? url`&prefix=${key}` : url`&key=${key}`)}>
        <${Icon} name=${folder ? 'folder-fill' : 'file-earmark'} /> ${key.slice(prefix.length) || key}
      </a>`],
    ['Size', (entry) => !entry.folder && format.bytes(entry.size), 'number'],
    ['Modified', (entry) => !entry.folder && html`<${Time} value=${entry.modified} />`],
    ['', (entry) => !entry.folder && html`<a class="btn btn-sm btn-default" href=${withLinkKey(bucket.content(entry.key))} download=${entry.key.split('/').pop()}>Download</a>`, 'row-actions'],
  ];
  return html`
    <${Breadcrumbs} bucket=${bucket} path=${prefix} />
    <${PageHeader} title=${prefix.split('/').at(-2) || bucket.name}>
      ${canWriteTo(bucket.name) && html`<${UploadControls} bucket=${bucket} prefix=${prefix} />`}
    <//>
    <${Card} id="objects">
      <${Loaded} resource=${listing}>
        ${(data) => html`
          ${data.complete === false && html`<div class="outdated">This listing is incomplete because an origin is unreachable.</div>`}
          <${Table} columns=${columns} rowKey=${(entry) => entry.key}
            rows=${[...data.common_prefixes.map((key) => ({ key, folder: true })), ...(data.objects ?? data.files)]}
            empty=${html`<${Empty} icon="folder2-open" title="Nothing here yet">Upload a file to get started.<//>`} />
          ${data.next && html`<footer><a class="btn btn-default" href=${bucket.link + url`&prefix=${prefix}&after=${data.next}`}>Next page</a></footer>`}`}
      <//>
    <//>`;
}

const REPAIR_COLUMNS = [
  ['Repair', (repair) => html`${format.words(repair.cause)}<${Detail}>${repair.reason}<//>`],
  ['Outcome', (repair) => html`<${Status} value=${repair.outcome ?? 'pending'} />`],
  ['Queued', (repair) => html`<${Time} value=${repair.queued_at} />`],
  ['Finished', (repair) => html`<${Time} value=${repair.completed_at} />`],
];

function Segment({ segment, numbered }) {
  const { k, m } = segment.layout;
  const role = (shard) => (k === 1 ? `Copy ${shard.index + 1}` : shard.index < k ? `Data ${shard.index + 1}` : `Parity ${shard.index - k + 1}`);
  return html`
    <div class="card-body">
      <p class="detail">
        ${numbered && `Segment ${segment.ordinal + 1}, ${format.bytes(segment.size)}. `}
        ${k === 1 ? `Stored as ${format.plural(m + 1, 'full copy', 'full copies')}.` : `Any ${k} of these ${k + m} shards restore the data.`}
      </p>
      <ul class="shards">
        ${segment.shards.map((shard) => html`
          <li class="tone-${toneOf(shard.status)} ${shard.index < k || k === 1 ? '' : 'parity'}">
            <span class="detail">${role(shard)}</span>
            <strong><${Icon} name="hdd" /> ${shard.origin ?? 'No origin'}</strong>
            <${Status} value=${shard.status} />
            <${Detail}>${shard.detail}<//>
            <span class="detail">Last deep check: <${Time} value=${shard.last_verified} fallback="never" /></span>
          </li>`)}
      </ul>
    </div>
    <${Table} rows=${segment.repairs} columns=${REPAIR_COLUMNS} />`;
}

const COPY_COLUMNS = [
  ['Origin', (copy) => html`<strong>${copy.origin}</strong><${Detail}>${copy.path}<//>`],
  ['State', (copy) => html`<${Status} value=${copy.relation} />`],
  ['Size', (copy) => format.bytes(copy.size), 'number'],
  ['Verified', (copy) => html`<${Time} value=${copy.verified} fallback="Not yet" />`],
];

function ObjectDetails({ bucket, objectKey: key, after }) {
  const path = bucket.api + (bucket.isTree ? url`/file?key=${key}` : url`/shards?key=${key}&start=${after ?? 0}`);
  // Every load reads the shards, so only events about this object trigger one.
  const details = useResource(path, [`object:${bucket.name}/${key}`], 0);
  const heal = () => request('POST', '/admin/heal/request', { bucket: bucket.name, object: key });
  async function remove() {
    await request('DELETE', bucket.content(key));
    location.hash = bucket.link + url`&prefix=${key.slice(0, key.lastIndexOf('/') + 1)}`;
  }
  return html`
    <${Breadcrumbs} bucket=${bucket} path=${key} />
    <${PageHeader} title=${key.split('/').pop() || key}>
      ${canWriteTo(bucket.name) && html`
        <${ConfirmButton} style="btn-default" label="Delete" title="Delete this object?" action=${remove} done="Object deleted">
          Unless the bucket keeps versions, ${key} cannot be restored.
        <//>`}
      ${can('admin') && !bucket.isTree && html`<${ActionButton} style="btn-default" action=${heal} done="Heal requested">Verify and heal<//>`}
      <a class="btn btn-primary" id="download" href=${withLinkKey(bucket.content(key))} download=${key.split('/').pop()}><${Icon} name="download" /> Download</a>
    <//>
    <${Loaded} resource=${details}>
      ${(object) => html`
        <${Card} title=${bucket.isTree ? 'Replicas' : 'Shard map'} id="shards">
          ${bucket.isTree
            ? html`<${Table} rows=${object.copies} columns=${COPY_COLUMNS} />`
            : object.segments.map((segment) => html`<${Segment} segment=${segment} numbered=${object.segment_count > 1} />`)}
          ${object.segment_count === 0 && html`<${Empty} title="This object has no shards" />`}
          ${object.next != null && html`<footer><a class="btn btn-default" href=${bucket.link + url`&key=${key}&after=${object.next}`}>Next segments</a></footer>`}
        <//>
        <${Card} title="Details">
          <${Facts} items=${[
            ['Key', key],
            ['Size', `${format.bytes(object.size)} (${format.plural(object.size, 'byte')})`],
            ['Modified', new Date(object.modified).toLocaleString()],
            ['Content type', object.content_type],
            ['ETag', html`<code>${object.etag}</code>`],
          ]} />
        <//>`}
    <//>`;
}

export function ObjectBrowser({ query }) {
  const bucket = locate(query);
  const after = query.get('after');
  if (query.has('key')) return html`<${ObjectDetails} key=${query.get('key')} bucket=${bucket} objectKey=${query.get('key')} after=${after} />`;
  return html`<${Folder} bucket=${bucket} prefix=${query.get('prefix') ?? ''} after=${after} />`;
}
