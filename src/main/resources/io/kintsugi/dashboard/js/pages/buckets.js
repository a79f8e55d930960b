import { html, useRef, useState } from '../lib.js';
import { can, canWriteTo, request, toError, url, useResource } from '../api.js';
import { notifyChange } from '../events.js';
import { sessionHeaders, withLinkKey } from '../session-keys.js';
import { ActionButton, Card, ConfirmButton, Detail, DialogButton, Empty, Facts, Field, FormDialog, Icon, Loaded, PageHeader, Progress, Status, Table, Time, toast, toneOf } from '../components.js';
import * as format from '../format.js';
import { Tolerance, layoutName } from './overview.js';

const PAGE_SIZE = 100;

/** Describes the bucket or tree that the page shows. */
function locate(query) {
  const isTree = query.has('tree');
  const name = query.get(isTree ? 'tree' : 'bucket');
  const link = isTree ? url`#/buckets?tree=${name}` : url`#/buckets?bucket=${name}`;
  const api = isTree ? url`/api/v1/trees/${name}` : url`/api/v1/buckets/${name}`;
  return { name, isTree, link, api, content: (key) => api + url`/content?key=${key}` };
}

function CreateBucketDialog() {
  async function create({ name, k, m, ...settings }) {
    const path = url`/api/v1/buckets/${name}`;
    // PUT would change the settings of an existing bucket.
    if (await request('GET', path).catch((error) => (error.status === 404 ? null : Promise.reject(error)))) {
      throw new Error(`The bucket ${name} already exists.`);
    }
    await request('PUT', path, k == null && m == null ? settings : { ...settings, layout: { k, m } });
  }
  return html`
    <${FormDialog} title="Create a bucket" submitLabel="Create" done="Bucket created" onSubmit=${create}>
      <${Field} name="name" label="Name" required help="3 to 63 lower-case letters, digits, dots and hyphens." />
      <${Field} half name="k" label="Data shards" type="number" min="1" max="16" placeholder="Automatic" />
      <${Field} half name="m" label="Parity shards" type="number" min="0" max="8" placeholder="Automatic" help="The number of losses to survive." />
      <${Field} name="class" label="Class" options=${['standard', 'important', 'critical']} help="Determines the heal priority." />
    <//>`;
}

function BucketList() {
  const buckets = useResource('/api/v1/buckets', ['task', 'storage']);
  const trees = useResource('/api/v1/trees').data?.trees ?? [];
  const reports = useResource('/api/v1/durability', ['task', 'storage']).data?.buckets;
  const report = (bucket) => reports?.find((entry) => entry.bucket === bucket.name);
  const link = (href, name) => html`<a class="name" href=${href}><${Icon} name="bucket" /> ${name}</a>`;
  const withLimit = (show, used, limit) => html`${show(used)}<${Detail}>${limit && `of ${show(limit)}`}<//>`;
  const columns = [
    ['Bucket', ({ name, warning }) => html`${link(url`#/buckets?bucket=${name}`, name)}<${Detail}>${warning}<//>`],
    ['Layout', (bucket) => html`${layoutName(bucket.layout)}<${Detail}>${bucket.layout_mode === 'auto' && 'Follows the pool'}<//>`],
    ['Class', (bucket) => format.words(bucket.class)],
    ['Objects', (bucket) => withLimit(format.count, bucket.usage.objects, bucket.quota?.max_objects), 'number'],
    ['Size', (bucket) => withLimit(format.bytes, bucket.usage.bytes, bucket.quota?.max_bytes), 'number'],
    ['Survives', (bucket) => (report(bucket) ? html`<${Tolerance} bucket=${report(bucket)} />` : format.MISSING)],
    ['Created', (bucket) => html`<${Time} value=${bucket.created_at} />`],
  ];
  const treeColumns = [
    ['Bucket', ({ name }) => link(url`#/buckets?tree=${name}`, name)],
    ['Origins', (tree) => tree.sources.map((source) => source.origin).join(', ')],
    ['Access', (tree) => (tree.writes ? 'Read and write' : 'Read only')],
  ];
  return html`
    <${PageHeader} title="Buckets" subtitle="Browse objects and see where their shards are">
      ${can('admin') && html`<${DialogButton} style="btn-primary" dialog=${html`<${CreateBucketDialog} />`}><${Icon} name="plus-lg" /> Create bucket<//>`}
    <//>
    <${Card}>
      <${Loaded} resource=${buckets}>
        ${(data) => html`
          <${Table} rows=${data.buckets} columns=${columns} rowKey=${(bucket) => bucket.name}
            empty=${html`<${Empty} icon="bucket" title="No buckets">Create one here or with any S3 client.<//>`} />`}
      <//>
    <//>
    ${trees.length > 0 && html`<${Card} title="Trees"><${Table} rows=${trees} columns=${treeColumns} /><//>`}`;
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

/** Uses XMLHttpRequest because fetch reports no upload progress. */
function putFile(path, file, overwrite, onProgress) {
  return new Promise((resolve, reject) => {
    const xhr = new XMLHttpRequest();
    xhr.open('PUT', path);
    xhr.responseType = 'json';
    Object.entries(sessionHeaders()).forEach(([name, value]) => xhr.setRequestHeader(name, value));
    xhr.setRequestHeader('Content-Type', file.type || 'application/octet-stream');
    if (!overwrite) xhr.setRequestHeader('If-None-Match', '*');
    xhr.upload.onprogress = (event) => onProgress(event.loaded / event.total);
    xhr.onload = () => (xhr.status < 300 ? resolve() : reject(toError(xhr.status, xhr.response)));
    xhr.onerror = () => reject(new Error('The connection was closed.'));
    xhr.send(file);
  });
}

function useUpload(bucket, prefix) {
  const [progress, setProgress] = useState();
  async function upload(files, overwrite) {
    for (const file of files) {
      const report = (fraction) => setProgress({ name: file.name, fraction });
      report(0);
      try {
        await putFile(bucket.content(prefix + file.name), file, overwrite, report);
        toast(`Uploaded ${file.name}`);
      } catch (error) {
        const reason = error.status === 412 ? 'It already exists; turn on "Overwrite" to replace it.' : error.message;
        toast(`Could not upload ${file.name}. ${reason}`, 'danger');
      }
      notifyChange();
    }
    setProgress(undefined);
  }
  return [progress, upload];
}

function Folder({ bucket, prefix, after }) {
  const listing = useResource(
    `${bucket.api}/${bucket.isTree ? 'files' : 'objects'}?delimiter=/&limit=${PAGE_SIZE}` +
      (prefix ? url`&prefix=${prefix}` : '') + (after ? url`&after=${after}` : ''));
  const [progress, upload] = useUpload(bucket, prefix);
  const picker = useRef();
  const overwrite = useRef();
  function onPick({ target }) {
    upload([...target.files], overwrite.current.checked);
    target.value = '';
  }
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
      ${canWriteTo(bucket.name) && html`
        <label class="form-check form-switch mb-0 me-2"><input class="form-check-input" type="checkbox" role="switch" ref=${overwrite} /> Overwrite</label>
        <input id="upload" type="file" multiple hidden ref=${picker} onChange=${onPick} />
        <button class="btn btn-primary" disabled=${!!progress} onClick=${() => picker.current.click()}><${Icon} name="upload" /> Upload</button>`}
    <//>
    ${progress && html`<${Card}><div class="card-body">Uploading ${progress.name}<${Progress} fraction=${progress.fraction} label="Upload progress" /></div><//>`}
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

export function BucketsPage({ query }) {
  const bucket = locate(query);
  const after = query.get('after');
  if (!bucket.name) return html`<${BucketList} />`;
  if (query.has('key')) return html`<${ObjectDetails} key=${query.get('key')} bucket=${bucket} objectKey=${query.get('key')} after=${after} />`;
  return html`<${Folder} bucket=${bucket} prefix=${query.get('prefix') ?? ''} after=${after} />`;
}
