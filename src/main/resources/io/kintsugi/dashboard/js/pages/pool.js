// The pool as a whole: how data is placed and balanced, and what a change of disks would give.
import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Card, ConfirmButton, Detail, Empty, Field, Form, Loaded, Status, Table, toast } from '../components.js';
import * as format from '../format.js';
import { CANCEL_REBALANCE } from './tasks.js';

const EXAMPLE_SHARD_BYTES = 1_000_000;

const STRATEGIES = [
  ['RoundRobin', 'In turn'],
  ['LeastLoaded', 'Least used first'],
  ['SizeBased', 'By shard size'],
  ['CostAware', 'Cheapest first'],
  ['LatencyAware', 'Fastest first'],
  ['ConsistentHash', 'By consistent hash'],
  ['Replicated', 'Full copies'],
];

function PoolSettings({ pool }) {
  async function save(values) {
    await request('PATCH', '/api/v1/pool', values);
    toast('Pool settings saved');
  }
  return html`
    <${Form} submitLabel="Save" readOnly=${!can('admin')} onSubmit=${save}>
      <${Field} half name="strategy" label="Placement" options=${STRATEGIES} value=${pool.strategy} help="How origins are chosen for new data." />
      <${Field} half name="health_check_interval" label="Check origins every" required value=${pool.health_check_interval} help="Such as 30s or 5m." />
      <${Field} half name="replication_factor" label="Copies" type="number" min="1" required value=${pool.replication_factor} help="For buckets that store full copies." />
      <${Field} half name="min_healthy_backends" label="Fewest healthy origins" type="number" min="1" required value=${pool.min_healthy_backends} help="Writes are refused below this number." />
      <${Field} name="auto_failover" label="Use another origin when one fails" type="checkbox" value=${pool.auto_failover} />
    <//>`;
}

function Rebalance({ rebalance }) {
  const control = (action) => () => request('POST', '/api/v1/pool/rebalance', { action });
  const toggle = { running: 'pause', paused: 'resume' }[rebalance?.state];
  return html`
    <div class="card-body">
      <p class="mb-0">Moves shards from the fuller origins to the emptier ones, for example after adding a disk. Data stays readable.</p>
      ${rebalance && html`
        <div class="actions mt-2">
          <${Status} value=${rebalance.state === 'done' ? 'completed' : rebalance.state} />
          <${Detail}>${format.bytes(rebalance.bytes_moved)} moved${rebalance.origin && ` for ${rebalance.origin}`}<//>
        </div>`}
    </div>
    ${can('admin') && html`
      <footer>
        ${toggle
          ? html`
            <${ActionButton} style="btn-default" action=${control(toggle)}>${format.words(toggle)}<//>
            <${ConfirmButton} style="btn-default" label="Cancel rebalance" title="Cancel the rebalance?" action=${control('cancel')}>${CANCEL_REBALANCE}<//>`
          : html`<${ActionButton} style="btn-default" action=${control('start')} done="Rebalance started">Start rebalance<//>`}
      </footer>`}`;
}

const PLACEMENT_COLUMNS = [
  ['Origin', (row) => html`<strong class="name">${row.id}</strong>`],
  ['Takes new data', (row) => (row.position == null ? html`<${Status} tone="warning">No<//><${Detail}>${row.reason === 'not_ours' ? 'Not reachable, or not the expected disk' : format.words(row.reason)}<//>` : html`<${Status} tone="success">Yes<//>`)],
];

/** Asks for as many shards as there are origins, so that each one that is left out has a reason of its own. */
function Placement({ origins }) {
  const placement = useResource(url`/api/v1/pool/explain?size=${EXAMPLE_SHARD_BYTES}&count=${Math.max(1, origins)}`, ['storage']);
  return html`
    <${Loaded} resource=${placement}>
      ${(data) => html`
        <${Table} rows=${data.origins.toSorted((a, b) => a.id.localeCompare(b.id))} columns=${PLACEMENT_COLUMNS} rowKey=${(row) => row.id}
          empty=${html`<${Empty} icon="hdd" title="No origins" />`} />`}
    <//>`;
}

export function Pool() {
  const pool = useResource('/api/v1/pool', ['storage', 'task'], 5_000);
  // The form has its own copy, which does not change while it is being filled in.
  const settings = useResource('/api/v1/pool', [], 0);
  return html`
    <div class="columns even">
      <div>
        <${Card} title="Settings" id="pool"><${Loaded} resource=${settings}>${(data) => html`<${PoolSettings} pool=${data} />`}<//><//>
        <${Card} title="Rebalance" id="rebalance"><${Loaded} resource=${pool}>${(data) => html`<${Rebalance} rebalance=${data.rebalance} />`}<//><//>
      </div>
      <${Card} title="Where new data can go"><${Loaded} resource=${pool}>${(data) => html`<${Placement} origins=${data.backends.length} />`}<//><//>
    </div>`;
}

const CHANGES = [['add', 'Add disks'], ['replace', 'Replace a disk with another size'], ['remove', 'Remove a disk']];

function planRequest({ change, size, number, node, id, storage_class }) {
  if (change === 'remove') return { remove: [id] };
  if (change === 'replace') return { replace: [{ id, size }] };
  return { add: Array.from({ length: number }, () => ({ size, node, storage_class })) };
}

const room = (bytes) => (bytes == null ? 'No known limit' : format.bytes(bytes));

function PlanResult({ plan: { present, planned } }) {
  const before = (row) => present.layouts.find(({ layout }) => layout === row.present_layout);
  const columns = [
    ['Layout', (row) => html`
      <strong>${row.layout === row.present_layout ? row.layout : `${row.present_layout} becomes ${row.layout}`}</strong>
      <${Detail}>${format.plural(row.buckets.length, 'bucket')}<//>`],
    ['Survives', (row) => html`
      <${Status} tone=${row.survives_losses < 1 ? 'danger' : row.fits ? 'success' : 'warning'}>
        ${row.survives_losses < 0 ? 'Unreadable' : format.plural(row.survives_losses, 'loss', 'losses')}
      <//>
      <${Detail}>${!row.fits && 'Too few failure domains'}<//>`],
    ['Usable now', (row) => (before(row) ? room(before(row).usable_bytes) : format.MISSING), 'number'],
    ['Afterwards', (row) => html`
      <strong>${room(row.usable_bytes)}</strong>
      <${Detail}>${row.immediate_bytes != null && row.immediate_bytes < 0.99 * row.usable_bytes && `${room(row.immediate_bytes)} before a rebalance`}<//>`, 'number'],
  ];
  return html`
    <div class="card-body" role="status">
      ${planned.data_fits ? html`<${Status} tone="success">Your data fits<//>` : html`<${Status} tone="danger">Your data would not fit<//>`}
      ${' '}${format.plural(planned.origins, 'origin')} with ${format.bytes(planned.total_bytes)} before parity.
      ${' '}New buckets would get the layout ${planned.default_layout}.
      <${Detail}>${planned.unknown_origins.length > 0 && `The size of ${planned.unknown_origins.join(', ')} is unknown.`}<//>
    </div>
    <${Table} rows=${planned.layouts} columns=${columns} />`;
}

/** @param nodes the names to choose from; empty on a single node */
export function CapacityPlan({ origins, nodes }) {
  const [change, setChange] = useState('add');
  const [plan, setPlan] = useState();
  const classes = useResource('/api/v1/pool/capacity', [], 0).data?.storage_classes;
  const disks = origins.filter(({ role }) => role !== 'files').map(({ id, node }) => [id, nodes.length ? `${id} on ${node}` : id]);
  async function calculate(values) {
    setPlan();
    setPlan(await request('POST', '/api/v1/pool/plan', planRequest(values)));
  }
  return html`
    <div class="columns even">
      <${Card} title="What if I…">
        <${Form} submitLabel="Calculate" onSubmit=${calculate}>
          <${Field} name="change" label="Change" options=${CHANGES} onChange=${(event) => setChange(event.target.value)} />
          ${change !== 'add' && html`<${Field} half name="id" label="Disk" required options=${disks} />`}
          ${change === 'add' && html`<${Field} half name="number" label="Number of disks" type="number" min="1" max="256" required value="1" />`}
          ${change !== 'remove' && html`<${Field} half name="size" label="Size" required value="4 TB" />`}
          ${change === 'add' && classes && html`<${Field} name="storage_class" label="In storage class" options=${classes.map(({ name }) => [name, name])} />`}
          ${change === 'add' && nodes.length > 0 && html`
            <${Field} name="node" label="On node" required list="plan-nodes" value=${nodes[0]} help="An existing node, or the name of a new one." />
            <datalist id="plan-nodes">${nodes.map((name) => html`<option value=${name} />`)}</datalist>`}
        <//>
      <//>
      <${Card} title="Result" id="plan">
        ${plan ? html`<${PlanResult} plan=${plan} />` : html`<${Empty} icon="calculator" title="Nothing calculated yet">A plan changes nothing.<//>`}
      <//>
    </div>`;
}
