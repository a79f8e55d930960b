import { html } from '../../lib.js';
import { can, request, url, useResource } from '../../api.js';
import { Card, ConfirmButton, Detail, Empty, Loaded, Status, Table } from '../../components.js';
import * as format from '../../format.js';

const RemoveButton = ({ id }) => html`
  <${ConfirmButton} label="Remove" title="Remove worker ${id}?" action=${() => request('DELETE', url`/api/v1/analytics/workers/${id}`)}
    done="The worker is leaving">
    Its copies of the metrics move to the other workers. Keep it running until it is no longer listed. Before it can join again, its
    analytics directory must be deleted. Objects are not affected.
  <//>`;

function describePartitions({ partitions }) {
  return partitions ? `${partitions.length}, leads ${partitions.filter(({ role }) => role === 'leader').length}` : format.MISSING;
}

const withSpace = (size) => size?.replace(/(?<=\d)(?=[A-Z])/, ' ') ?? format.MISSING;

const columnsFor = (workers) => [
  ['Worker', (worker) => html`<span class="name">${worker.id}</span>`],
  ['State', (worker) => html`<${Status} value=${worker.status} /><${Detail}>${worker.problem}<//>`],
  ['Partitions', describePartitions],
  ['Stored', (worker) => withSpace(worker.total_size), 'number'],
  ['Free', (worker) => withSpace(worker.free_space), 'number'],
  ['', (worker) => can('admin') && workers.length > 1 && worker.status !== 'leaving' && html`<${RemoveButton} id=${worker.id} />`, 'row-actions'],
];

export function AnalyticsTab() {
  const listing = useResource('/api/v1/analytics/workers');
  return html`
    <${Card} title="Analytics workers" id="workers">
      <p class="card-body mb-0">Workers store the metrics behind charts and queries. Objects do not depend on them.</p>
      <${Loaded} resource=${listing}>
        ${({ workers }) => html`
          <${Table} rows=${workers} columns=${columnsFor(workers)} rowKey=${(worker) => worker.id} empty=${html`<${Empty} title="No workers" />`} />`}
      <//>
    <//>`;
}
