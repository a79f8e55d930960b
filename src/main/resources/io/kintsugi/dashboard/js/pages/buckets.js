import { html, useEffect, useState } from '../lib.js';
import { can, request, session, url, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { Card, Detail, DialogButton, Empty, Field, FormDialog, Icon, Loaded, PageHeader, ReadOnlyNotice, Table, Time, toast, useSorting } from '../components.js';
import { useDemoted } from '../demotion.js';
import { LoadingRest, useLongList } from '../filtered-table.js';
import * as format from '../format.js';
import { countedBytes, countedObjects } from './bucket-general.js';
import { LayoutPicker, Tolerance, layoutName, readLayout, updateBucket } from './bucket-layout.js';
import { BucketSettings, PublicMark, useMayBrowse } from './bucket-settings.js';
import { DeletedBuckets, OFFERED_SECONDS } from './bucket-soft-delete.js';
import { ObjectBrowser } from './objects.js';
import { STANDARD, bucketClassOptions, useStorageClasses } from './storage-classes.js';
import { CreateTreeDialog, NAME_HELP, describeSource } from './trees.js';

const PAGE_SIZE = 50;

/** @param onCreated is given the name of the new bucket */
export function CreateBucketDialog({ onCreated }) {
  const [locks, setLocks] = useState(false);
  const [choosesLayout, setChoosesLayout] = useState(false);
  const classes = useStorageClasses();
  const [chosenClass, setChosenClass] = useState();
  const storageClass = chosenClass ?? classes.find((each) => each.default)?.name ?? STANDARD;
  async function create({ name, soft_delete, versioning, object_lock, encryption, ...values }) {
    const layout = readLayout(values);
    const created = await request('POST', url`/api/v1/buckets/${name}`, { versioning, object_lock, encryption, storage_class: chosenClass, layout: layout === 'auto' ? undefined : layout });
    // The node's default is known only now, and the offer must not shorten it.
    const defaultSeconds = created.soft_delete?.seconds ?? 0;
    if (soft_delete && defaultSeconds < OFFERED_SECONDS) {
      await updateBucket(name, { soft_delete: `${OFFERED_SECONDS}s` }).catch((cause) => {
        throw new Error(`The bucket was created, but soft delete could not be set. ${cause.message}`, { cause });
      });
    } else if (defaultSeconds) toast(`By default, soft delete keeps its deleted data for ${format.period(defaultSeconds)}.`, 'info');
    onCreated?.(name);
  }
  return html`
    <${FormDialog} title="Create a bucket" submitLabel="Create" done="Bucket created" onSubmit=${create}>
      <${Field} name="name" label="Name" required help=${NAME_HELP} />
      ${can('admin') && html`
        <${Field} name="soft_delete" type="checkbox" label="Soft delete for ${format.period(OFFERED_SECONDS)} (recommended)"
          help="Lets you undo a mistake or an attack, whatever an S3 key has deleted or overwritten. That data takes space meanwhile." />`}
      <${Field} name="versioning" type="checkbox" label="Versioning" help="Keeps overwritten and deleted objects, so that clients can restore them." />
      <${Field} name="object_lock" type="checkbox" label="Object Lock" onChange=${(event) => setLocks(event.target.checked)}
        help=${html`Lets versions be locked against deletion. ${locks && html`<strong>It includes versioning, and neither can ever be turned off.</strong>`}`} />
      <${Field} name="encryption" type="checkbox" label="Encryption" help="Encrypts objects with the cluster key before they are stored." />
      ${can('admin') && classes.length > 1 && html`
        <${Field} name="storage_class" label="Storage class" options=${bucketClassOptions(classes)} value=${storageClass}
          onChange=${(event) => setChosenClass(event.target.value)} />`}
      ${can('admin') && storageClass === STANDARD && (choosesLayout ? html`<${LayoutPicker} />` : html`
        <div class="full actions">
          <span class="detail">The layout follows the pool.</span>
          <button type="button" class="btn btn-sm btn-default" onClick=${() => setChoosesLayout(true)}>Compare layouts</button>
        </div>`)}
    <//>`;
}

function useMayCreateBuckets() {
  return useResource(can('admin') ? null : '/api/v1/session/buckets', [], 0).data?.may_create ?? can('admin');
}

function owns(bucket) {
  const covers = (name) => (name.endsWith('*') ? bucket.startsWith(name.slice(0, -1)) : name === bucket);
  return Object.entries(session.get().grants).some(([name, level]) => level === 'owner' && covers(name));
}

const routeOf = ({ name, tree }) => (tree ? url`#/buckets?tree=${name}` : url`#/buckets?bucket=${name}`);

/** A table of buckets or trees, one page at a time, in which the public ones are marked. */
function PagedList({ heading, rows, columns, empty, filtered, loadRest }) {
  const [wanted, setPage] = useState(0);
  const lastPage = Math.max(0, Math.ceil(rows.length / PAGE_SIZE) - 1);
  const page = Math.min(wanted, lastPage);
  const title = (row) => html`
    <a class="name" href=${routeOf(row)}><${Icon} name=${row.tree ? 'diagram-3' : 'bucket'} /> ${row.name}</a>
    ${exposure.data?.public.includes(row.name) && html` <${PublicMark} />`}<${Detail}>${row.warning && html`<${Advice} text=${row.warning} />`}<//>`;
  const settings = (row) => (can('monitoring:read') || owns(row.name)) && html`
    <a class="btn btn-sm btn-default" href="${routeOf(row)}&settings=general" aria-label="Settings of ${row.name}">Settings</a>`;
  const allColumns = [[heading, title, '', 'name'], ...columns, ['', settings, 'row-actions']];
  const sorting = useSorting(() => setPage(0));
  const shown = sorting.sort(rows, allColumns).slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  const exposure = useResource(shown.length ? url`/api/v1/bucket-exposure?names=${shown.map(({ name }) => name).sort()}` : null);
  const turn = (label, target) =>
    html`<button class="btn btn-sm btn-default" disabled=${target < 0 || target > lastPage} onClick=${() => setPage(target)}>${label}</button>`;
  return html`
    ${exposure.error && html`<div class="outdated">Could not find out which are public. ${exposure.error.message}</div>`}
    ${loadRest && (filtered || sorting.active || page === lastPage) && html`
      <div class="outdated" role="status"><${LoadingRest} loadRest=${loadRest} /> the other buckets</div>`}
    <${Table} rows=${shown} columns=${allColumns} sorting=${sorting} rowKey=${({ name }) => name} empty=${!loadRest && empty} />
    ${lastPage > 0 && html`
      <footer class="actions">
        ${turn('Previous', page - 1)}${turn('Next', page + 1)}
        <span class="detail">${page * PAGE_SIZE + 1} to ${page * PAGE_SIZE + shown.length} of ${format.count(rows.length)}${loadRest && ' or more'}</span>
      </footer>`}`;
}

const CREATED = ['Created', (row) => html`<${Time} value=${row.created_at} />`, '', 'created_at'];
const NoMatch = () => html`<${Empty} icon="search" title="No name matches" />`;
const matching = (rows, filter) => rows.filter(({ name }) => name.includes(filter));

/** Everything, for a user who may monitor the system. */
function AllBuckets({ filter }) {
  const buckets = useLongList('/api/v1/buckets', 'buckets', ['task', 'storage']);
  const trees = useResource('/api/v1/trees');
  const reports = useLongList('/api/v1/durability', 'buckets', ['task', 'storage']);
  // The reports follow the whole list, so that they do not hold it up.
  const needsReports = buckets.data && !buckets.loadRest && !!reports.loadRest;
  useEffect(() => {
    if (needsReports) reports.loadRest();
  }, [needsReports]);
  const byName = new Map(reports.data?.buckets.map((entry) => [entry.bucket, entry]));
  const report = (bucket) => byName.get(bucket.name);
  const withLimit = (show, used, limit) => html`${show(used)}<${Detail}>${limit && `of ${show(limit)}`}<//>`;
  const layout = (bucket) => (bucket.strategy === 'Replicated'
    ? 'Copies'
    : html`${layoutName(bucket.layout)}<${Detail}>${bucket.layout_mode === 'auto' && html`<span class="text-nowrap">Automatic</span>`}<//>`);
  const softDelete = ({ soft_delete, usage }) => html`
    ${soft_delete ? format.period(soft_delete.seconds) : 'Off'}
    <${Detail}>${usage.retained_objects > 0 && `${format.bytes(usage.retained_bytes)} retained`}<//>`;
  const columns = [
    ['Layout', layout],
    ['Versions', (bucket) => withLimit(format.count, countedObjects(bucket), bucket.quota?.max_objects), 'number', countedObjects],
    ['Size', (bucket) => withLimit(format.bytes, countedBytes(bucket), bucket.quota?.max_bytes), 'number', countedBytes],
    ['Soft delete', softDelete, 'text-nowrap', (bucket) => bucket.usage.retained_bytes],
    ['Survives', (bucket) => (report(bucket) ? html`<${Tolerance} bucket=${report(bucket)} />` : format.MISSING), '', (bucket) => report(bucket)?.survives_losses],
    ['Versioning', (bucket) => bucket.versioning ?? 'Off'],
    CREATED,
  ];
  const treeColumns = [
    ['Directories', (tree) => tree.sources.map(describeSource).join(', '), 'wraps'],
    ['Access', (tree) => (tree.writes ? 'Read and write' : 'Read only')],
    CREATED,
  ];
  const none = html`<${Empty} icon="bucket" title="No buckets">${can('admin') && 'Create one here or with any S3 client.'}<//>`;
  return html`
    <${Card} id="buckets">
      <${Loaded} resource=${buckets}>
        ${(data) => html`
          <${PagedList} key=${filter} heading="Bucket" rows=${matching(data.buckets, filter)} columns=${columns} filtered=${!!filter} loadRest=${buckets.loadRest}
            empty=${data.buckets.length ? html`<${NoMatch} />` : none} />`}
      <//>
    <//>
    ${(trees.error || trees.data?.trees.length > 0) && html`
      <${Card} title="Trees" id="trees">
        <${Loaded} resource=${trees}>
          ${(data) => html`
            <${PagedList} key=${filter} heading="Tree" rows=${matching(data.trees, filter).map((tree) => ({ ...tree, tree: true }))}
              columns=${treeColumns} empty=${html`<${NoMatch} />`} />`}
        <//>
      <//>`}`;
}

/** What a user without the monitoring permission can use. */
function OwnBuckets({ filter }) {
  const buckets = useResource('/api/v1/session/buckets');
  const none = html`<${Empty} icon="bucket" title="No buckets">You have not been given access to an existing bucket.<//>`;
  return html`
    <${Card} id="buckets">
      <${Loaded} resource=${buckets}>
        ${(data) => html`
          <${PagedList} key=${filter} heading="Bucket" rows=${matching(data.buckets, filter)} columns=${[CREATED]}
            empty=${data.buckets.length ? html`<${NoMatch} />` : none} />`}
      <//>
    <//>`;
}

function BucketList() {
  const [filter, setFilter] = useState('');
  const demoted = useDemoted();
  const mayCreate = useMayCreateBuckets() && !demoted;
  return html`
    <${PageHeader} title="Buckets" subtitle="Browse objects, and set how they are protected and shared">
      <input class="form-control w-auto" type="search" name="filter" aria-label="Filter by name" placeholder="Filter by name" autocomplete="off"
        onInput=${(event) => setFilter(event.target.value.trim().toLowerCase())} />
      ${can('admin') && html`<${DialogButton} style="btn-default" dialog=${html`<${CreateTreeDialog} />`}>Create tree<//>`}
      ${mayCreate && html`
        <${DialogButton} style="btn-primary" dialog=${html`<${CreateBucketDialog} />`}><${Icon} name="plus-lg" /> Create bucket<//>`}
    <//>
    <${ReadOnlyNotice} demoted=${demoted} />
    <${can('monitoring:read') ? AllBuckets : OwnBuckets} filter=${filter} />
    ${can('admin') && html`<${DeletedBuckets} />`}`;
}

export function BucketsPage({ query }) {
  const name = query.get('bucket') || query.get('tree');
  const mayBrowse = useMayBrowse(name);
  // Reports link to a deleted bucket as NAME~ID, and only the list shows those.
  if (!name || name.includes('~')) return html`<${BucketList} />`;
  return html`<${query.has('settings') || mayBrowse === false ? BucketSettings : ObjectBrowser} query=${query} />`;
}
