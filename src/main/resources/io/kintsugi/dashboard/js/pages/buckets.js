import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { Card, Detail, DialogButton, Empty, Field, FormDialog, Icon, Loaded, PageHeader, Table, Time } from '../components.js';
import * as format from '../format.js';
import { ObjectBrowser } from './objects.js';
import { Tolerance, layoutName } from './overview.js';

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

export function BucketsPage({ query }) {
  if (!query.get('bucket') && !query.get('tree')) return html`<${BucketList} />`;
  return html`<${ObjectBrowser} query=${query} />`;
}
