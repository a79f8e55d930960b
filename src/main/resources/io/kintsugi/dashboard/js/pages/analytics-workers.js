import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { Card, ConfirmButton, Detail, Empty, Loaded, Status, Table } from '../components.js';
import * as format from '../format.js';

const RemoveButton = ({ id }) => html`
  <${ConfirmButton} label="Remove" title="Remove worker ${id}?" done="The worker's metrics are being moved"
    action=${() => request('DELETE', url`/api/v1/analytics/workers/${id}`)}>
    Its copies of the metrics move to the other workers, and it stores no more. This needs a majority of the workers to be running.
    Objects are not affected.
  <//>`;

const columnsOf = (workers) => [
  ['Worker', (worker) => html`<span class="name">${worker.id}</span>`],
  ['State', (worker) => html`<${Status} value=${worker.status} /><${Detail}>${worker.problem}<//>`],
  ['Stored', (worker) => worker.total_size ?? format.MISSING, 'number'],
  ['Free', (worker) => worker.free_space ?? format.MISSING, 'number'],
  ['', ({ id, status }) => can('admin') && workers.length > 1 && status !== 'leaving' && html`<${RemoveButton} id=${id} />`, 'row-actions'],
];

/** Lists the processes that store the metrics. */
export function AnalyticsWorkers() {
  const resource = useResource('/api/v1/analytics/workers');
  const empty = html`<${Empty} icon="plug" title="No analytics worker is running">Metrics are neither stored nor queried. Objects are not affected.<//>`;
  return html`
    <${Card} title="Where metrics are stored" id="workers">
      <${Loaded} resource=${resource}>
        ${({ workers }) => html`<${Table} rows=${workers} columns=${columnsOf(workers)} empty=${empty} />`}
      <//>
    <//>`;
}
