import { html } from '../lib.js';
import { can, useResource } from '../api.js';
import { Card, Detail, DialogButton, Empty, Icon, Loaded, PageHeader, Table, Tabs } from '../components.js';
import { blockedRebuild } from '../safety.js';
import * as format from '../format.js';
import { useHealing } from './healing.js';
import { Nodes } from './nodes.js';
import { Health, ManageButton, Space } from './origin-dialog.js';
import { AddOriginDialog, KINDS } from './origin-form.js';
import { CapacityPlan, Pool } from './pool.js';
import { STANDARD, StorageClasses } from './storage-classes.js';

const TABS = { list: 'Hardware', pool: 'Pool', classes: 'Storage classes', plan: 'Capacity plan' };

const byNodeAndName = (a, b) => (a.node ?? '').localeCompare(b.node ?? '') || a.id.localeCompare(b.id, 'en', { numeric: true });

function NodesAndOrigins({ origins, nodes }) {
  const healing = useHealing();
  const blocked = blockedRebuild(healing.outages);
  const hasClasses = origins.data?.origins.some((origin) => origin.storage_class !== STANDARD);
  const columns = [
    ['Origin', (origin) => html`<strong>${origin.id}</strong><${Detail}>${origin.path}<//>`, 'subject', 'id'],
    ...(nodes.data?.clustered ? [['Node', (origin) => origin.node ?? format.MISSING, 'text-nowrap', 'node']] : []),
    ['Kind', (origin) => html`${KINDS[origin.kind] ?? format.MISSING}<${Detail}>${origin.role === 'files' ? 'Plain files of trees' : origin.encrypted ? 'Encrypted' : 'Not encrypted'}<//>`, 'text-nowrap', 'kind'],
    ...(hasClasses ? [['Class', (origin) => (origin.role === 'files' ? format.MISSING : origin.storage_class), 'text-nowrap', 'storage_class']] : []),
    ['Health', (origin) => html`<${Health} origin=${origin} healing=${healing} />`, 'meter', 'health'],
    ['Space', (origin) => html`<${Space} origin=${origin} />`, 'meter', (origin) => (origin.total_bytes ? origin.free_bytes : null)],
    ['Latency', (origin) => format.millis(origin.latency_p50_ms), 'number', 'latency_p50_ms'],
    ['', ({ id }) => html`<${ManageButton} id=${id} />`, 'row-actions'],
  ];
  return html`
    ${blocked && html`<div class="alert alert-warning" role="note">${blocked}</div>`}
    <${Card} title="Nodes" id="nodes"><${Loaded} resource=${nodes}>${(data) => html`<${Nodes} ...${data} />`}<//><//>
    <${Card} title="Origins" id="origins">
      <${Loaded} resource=${origins}>
        ${(data) => html`
          <${Table} rows=${data.origins.toSorted(byNodeAndName)} columns=${columns} rowKey=${(origin) => origin.id}
            empty=${html`<${Empty} icon="hdd" title="No origins">Add a disk, share or bucket to store data on.<//>`} />`}
      <//>
    <//>`;
}

export function OriginsPage({ query }) {
  const tab = Object.keys(TABS).find((name) => name === query.get('tab')) ?? 'list';
  const origins = useResource('/api/v1/origins', ['storage'], 5_000);
  const nodes = useResource('/api/v1/nodes', ['system', 'storage']);
  const nodeNames = nodes.data?.clustered ? nodes.data.nodes.map(({ name }) => name) : [];
  return html`
    <${PageHeader} title="Nodes and origins" subtitle="The servers and the storage behind them">
      ${can('admin') && html`<${DialogButton} style="btn-primary" dialog=${html`<${AddOriginDialog} />`}><${Icon} name="plus-lg" /> Add origin<//>`}
    <//>
    <${Tabs} tabs=${Object.entries(TABS).map(([name, label]) => [`#/origins?tab=${name}`, label])} current="#/origins?tab=${tab}" />
    ${tab === 'list' && html`<${NodesAndOrigins} origins=${origins} nodes=${nodes} />`}
    ${tab === 'pool' && html`<${Pool} />`}
    ${tab === 'classes' && html`<${StorageClasses} />`}
    ${tab === 'plan' && html`<${Loaded} resource=${origins}>${(data) => html`<${CapacityPlan} origins=${data.origins} nodes=${nodeNames} />`}<//>`}`;
}
