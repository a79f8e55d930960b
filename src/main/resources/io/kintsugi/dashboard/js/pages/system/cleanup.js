import { html } from '../../lib.js';
import { can, request, useResource } from '../../api.js';
import { ActionButton, Card, ConfirmButton, Detail, Empty, Facts, Loaded, Status, Table, Time } from '../../components.js';
import * as format from '../../format.js';

const POLL_MILLIS = 5_000;

/** Above this number, the collector waits for an operator if orphans are also a large share of the files. */
const MAX_ORPHANS = 1_000;

const CACHE_MODES = { remote: 'Objects that need remote origins', all: 'All objects that are read' };

const collect = (options) => request('POST', '/api/v1/gc/run', options);

const awaitsConfirmation = (origin) =>
  origin.state.startsWith('skipped') && !origin.safe_mode_reason && origin.orphans > 0 && origin.orphans + origin.quarantined > MAX_ORPHANS;

function Outcome({ origin }) {
  const [, state, reason] = origin.state.match(/^(\w*)(?:: )?(.*)$/s);
  const tone = { done: 'success', skipped: 'warning' }[state];
  return html`<${Status} value=${state} tone=${tone} /><${Detail}>${reason.split(';')[0]}<//>`;
}

const ConfirmOrphans = ({ origin }) => html`
  <${ConfirmButton} label="Confirm orphans" title="Collect the unknown files on ${origin.id}?" confirmName=${origin.id}
    action=${() => collect({ confirm_orphans: origin.id })} done="Collection started">
    The catalog does not know ${format.plural(origin.orphans, 'file')} on this origin. So many suggest an outdated catalog, and then
    <strong> they are your data</strong>. Continue only if no object is missing. The files are quarantined, and later deleted for good.
  <//>`;

const filesAndBytes = (files, bytes) => html`${format.bytes(bytes)}<${Detail}>${format.plural(files, 'file')}<//>`;

const COLUMNS = [
  ['Origin', (origin) => html`<span class="name">${origin.id}</span>`, '', 'id'],
  ['Last pass', (origin) => html`<${Outcome} origin=${origin} />`],
  ['To delete', (origin) => filesAndBytes(origin.pending_files, origin.pending_bytes), 'number', 'pending_bytes'],
  ['To compact', (origin) => html`${format.bytes(origin.reclaimable_bytes)}<${Detail}>${format.plural(origin.sparse_packs, 'pack')}<//>`, 'number', 'reclaimable_bytes'],
  ['Orphans', (origin) => format.plural(origin.orphans, 'file'), 'number', 'orphans'],
  ['Quarantined', (origin) => filesAndBytes(origin.quarantined, origin.quarantined_bytes), 'number', 'quarantined_bytes'],
  ['Freed', (origin) => filesAndBytes(origin.collected_files, origin.collected_bytes), 'number', 'collected_bytes'],
  ['', (origin) => can('admin') && awaitsConfirmation(origin) && html`<${ConfirmOrphans} origin=${origin} />`, 'row-actions'],
];

function GarbageCard() {
  const gc = useResource('/api/v1/gc', [], POLL_MILLIS);
  const actions = can('admin') && html`<${ActionButton} action=${() => collect({})} done="Collection started">Collect now<//>`;
  return html`
    <${Card} title="Garbage collection" id="gc" actions=${actions}>
      <${Loaded} resource=${gc}>
        ${(data) => html`
          <p class="card-body mb-0">
            The space of deleted and replaced objects is freed after ${format.duration(data.grace_ms / 1000)}.${' '}
            ${data.running ? 'A pass is running.' : html`Last pass: <${Time} value=${data.last_pass} fallback="none yet" />.`}
          </p>
          <${Table} rows=${data.origins} columns=${COLUMNS} rowKey=${(origin) => origin.id} empty=${html`<${Empty} title="No origins" />`} />`}
      <//>
    <//>`;
}

function CacheCard() {
  const statistics = useResource('/api/v1/cache');
  return html`
    <${Card} title="Offline cache of this node" id="cache">
      <${Loaded} resource=${statistics}>
        ${(cache) => html`
          <${Facts} items=${[
            ['Keeps', html`${CACHE_MODES[cache.mode]}<${Detail}>The copies serve reads while origins are down.<//>`],
            ['Used', `${format.bytes(cache.bytes)} of ${format.bytes(cache.limit_bytes)}, by ${format.plural(cache.copies, 'object')}`],
            ['Reads', `${format.count(cache.hits)} served, ${format.count(cache.misses)} not found`],
            ['Dropped', `${format.count(cache.evicted)} for space, ${format.count(cache.damaged)} damaged`],
          ]} />`}
      <//>
    <//>`;
}

export const CleanupTab = () => html`<${GarbageCard} /><${CacheCard} />`;
