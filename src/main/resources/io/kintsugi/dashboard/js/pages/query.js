import { html, useState } from '../lib.js';
import { request } from '../api.js';
import { Card, Empty, Field, Form, PageHeader, Table } from '../components.js';
import * as format from '../format.js';

/** Lists the total, each group, and the windows of each. */
function rowsOf(result) {
  const groups = Object.entries(result).find(([name]) => name.startsWith('by_'))[1];
  return [['All', { ...result.aggregations, windows: result.windows }], ...Object.entries(groups)]
    .flatMap(([group, { windows = [], ...values }]) => [{ group, ...values }, ...windows.map((window) => ({ group, ...window }))]);
}

const MAX_ROWS = 500;

function Result({ result }) {
  const rows = result.aggregations.count === 0 ? [] : rowsOf(result);
  const columns = [
    ['Group', (row) => row.group],
    ...(result.windows ? [['Window', (row) => row.start ?? 'Whole range']] : []),
    ...Object.keys(result.aggregations).map((name) => [name, (row) => format.count(row[name])]),
  ];
  return html`
    <${Card} title=${result.metric}>
      ${result.is_partial && html`
        <div class="alert alert-warning" role="alert">
          Partial result: ${result.responding_nodes} of ${result.total_nodes} workers responded.
        </div>`}
      <${Table} rows=${rows.slice(0, MAX_ROWS)} columns=${columns} empty=${html`<${Empty} title="No samples match" />`} />
      ${rows.length > MAX_ROWS && html`<footer class="detail">Showing ${MAX_ROWS} of ${rows.length} rows</footer>`}
    <//>`;
}

export function QueryPage() {
  const [result, setResult] = useState();
  async function run(values) {
    setResult(undefined);
    const parameters = new URLSearchParams(Object.entries(values).filter(([, value]) => value));
    setResult(await request('GET', `/aggregate?${parameters}`));
  }
  return html`
    <${PageHeader} title="Query" subtitle="Aggregate stored metrics of all nodes, or your own" />
    <${Card} title="Parameters">
      <div class="p-3">
        <${Form} onSubmit=${run} submitLabel="Run query">
          <${Field} half required name="metric" label="Metric" value="kintsugi.origin_used_ratio" />
          <${Field} half name="agg" label="Functions" value="avg,max,p95,count" help="avg, min, max, sum, count, p50, p95, p99" />
          <${Field} half name="from" label="From" placeholder="2024-01-20T00:00:00Z" help="Default: 24 hours ago" />
          <${Field} half name="to" label="To" help="Default: now" />
          <${Field} half name="group_by" label="Group by tags" value="origin" />
          <${Field} half name="window" label="Window" options=${[['', 'None'], '1m', '5m', '1h', '1d']} />
          <${Field} half name="tags" label="Tags" placeholder="environment:prod,service:api" />
          <${Field} half name="order_by" label="Order by" placeholder="value:desc" />
        <//>
      </div>
    <//>
    ${result && html`<${Result} result=${result} />`}`;
}
