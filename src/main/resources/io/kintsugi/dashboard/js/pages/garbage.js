// What the garbage collector has left to do on each origin.
import { html } from '../lib.js';
import { can, request, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { ConfirmButton, Detail, Dialog, Empty, Loaded, Table, Time } from '../components.js';
import * as format from '../format.js';

/** The collector asks for this confirmation when an origin has suspiciously many orphans. */
function ConfirmOrphans({ origin: { id, state } }) {
  const confirm = () => request('POST', '/api/v1/gc/run', { confirm_orphans: id });
  return can('admin') && state.includes('--confirm-orphans') && html`
    <${ConfirmButton} label="Confirm orphans" title="Collect the unknown files on ${id}?" confirmName=${id} action=${confirm} done="Garbage collection started">
      The files that the catalog does not know are quarantined and then deleted. If the catalog is out of date, they are your data.
    <//>`;
}

const COLUMNS = [
  ['Origin', ({ id, state }) => html`<strong>${id}</strong><${Detail}><${Advice} text=${state} /><//>`, 'subject', 'id'],
  ['To delete', (origin) => format.bytes(origin.pending_bytes), 'number', 'pending_bytes'],
  ['To compact', (origin) => format.bytes(origin.reclaimable_bytes), 'number', 'reclaimable_bytes'],
  ['Quarantined', (origin) => format.bytes(origin.quarantined_bytes), 'number', 'quarantined_bytes'],
  ['Freed', (origin) => format.bytes(origin.collected_bytes), 'number', 'collected_bytes'],
  ['', (origin) => html`<${ConfirmOrphans} origin=${origin} />`, 'row-actions'],
];

export function GarbageDialog() {
  const status = useResource('/api/v1/gc', [], 5_000);
  return html`
    <${Dialog} title="Garbage collection" wide>
      <${Loaded} resource=${status}>
        ${(gc) => html`
          <p class="m-3">
            Space is freed ${format.duration(gc.grace_ms / 1000)} after its data is deleted. Last pass: <${Time} value=${gc.last_pass} fallback="none yet" />.
          </p>
          <${Table} rows=${gc.origins} columns=${COLUMNS} rowKey=${(origin) => origin.id} empty=${html`<${Empty} icon="hdd" title="No origins" />`} />`}
      <//>
    <//>`;
}
