import { html } from '../lib.js';
import { url, useResource } from '../api.js';
import { Chart } from '../chart.js';
import { Card, Empty, Loaded, PageHeader } from '../components.js';
import * as format from '../format.js';

const API = '/api/v1/monitoring';
const POINTS = 180;
const RELOAD_MILLIS = 10_000;
const MAX_SERIES = 16;

/** For each period: its length, and the distance between samples that counts as a gap. */
const PERIODS = {
  '15m': { seconds: 900, gapMillis: 90_000 },
  '1h': { seconds: 3_600, gapMillis: 120_000 },
  '6h': { seconds: 21_600, gapMillis: 900_000 },
  '24h': { seconds: 86_400, gapMillis: 1_800_000 },
  '7d': { seconds: 604_800, gapMillis: 10_800_000 },
  '30d': { seconds: 2_592_000, gapMillis: 43_200_000 },
};

const perSecond = (value) => `${format.count(value)}/s`;
const bytesPerSecond = (value) => `${format.bytes(value)}/s`;

/** Each source is a metric and its label in the legend; without one, the series' labels are used. */
const PANELS = [
  { title: 'S3 throughput', rate: true, formatValue: bytesPerSecond, sources: [['s3_received_bytes_total', 'Received'], ['s3_sent_bytes_total', 'Sent']] },
  { title: 'S3 requests', rate: true, formatValue: perSecond, sources: [['s3_requests_total']] },
  { title: 'Heal queue', formatValue: format.count, sources: [['heal_queue_due', 'Due'], ['heal_queue_waiting', 'Waiting'], ['heal_queue_running', 'Running'], ['heal_queue_unrecoverable', 'Unrecoverable']] },
  { title: 'Repair throughput', rate: true, formatValue: bytesPerSecond, sources: [['repaired_bytes_total', 'Written']] },
  { title: 'Scan throughput', formatValue: bytesPerSecond, sources: [['scan_rate_bytes_per_second', 'Scanned']] },
  { title: 'Stored data', formatValue: format.bytes, sources: [['stored_bytes', 'Objects']] },
  { title: 'Origin latency (p99)', formatValue: (seconds) => format.millis(seconds * 1000), sources: [['origin_latency_p99_seconds']] },
  { title: 'Origin free space', formatValue: format.bytes, sources: [['origin_free_bytes']] },
  { title: 'Processor', formatValue: (ratio) => `${format.count(100 * ratio)}%`, sources: [['host_cpu_usage_ratio', 'Host']] },
  { title: 'Memory', formatValue: format.bytes, sources: [['host_memory_used_bytes', 'Host']] },
];

function Panel({ title, rate = false, formatValue, sources, period, actions }) {
  const results = sources.map(([metric]) =>
    useResource(API + url`/series?metric=${metric}&period=${period}&points=${POINTS}&rate=${rate}`, [], RELOAD_MILLIS));
  const all = results.flatMap(({ data }, index) =>
    (data?.series ?? []).filter(({ points }) => points.length).map(({ labels, points }) => ({
      label: sources[index][1] ?? labels.origin ?? (Object.values(labels).join(' ') || sources[index][0]),
      points,
    })));
  const resource = { data: results.every(({ data }) => data) && all, error: results.find(({ error }) => error)?.error };
  return html`
    <${Card} title=${title} actions=${actions}>
      <${Loaded} resource=${resource}>
        ${() => all.length
          ? html`
            <${Chart} title=${title} series=${all.slice(0, MAX_SERIES)} formatValue=${formatValue}
              periodSeconds=${PERIODS[period].seconds} gapMillis=${PERIODS[period].gapMillis} />
            ${all.length > MAX_SERIES && html`<footer class="detail">Showing ${MAX_SERIES} of ${all.length} series</footer>`}`
          : html`<div class="chart-placeholder"><${Empty} icon="graph-up" title="No samples in this period" /></div>`}
      <//>
    <//>`;
}

function Explorer({ metric, period }) {
  const names = useResource(`${API}/metric-names`, [], 0).data?.names ?? [];
  const picker = html`
    <select class="form-select form-select-sm" aria-label="Metric" value=${metric}
      onChange=${(event) => location.replace(url`#/charts?period=${period}&metric=${event.target.value}`)}>
      ${names.map((name) => html`<option value=${name}>${name}</option>`)}
    </select>`;
  const formatValue = metric.includes('bytes') ? format.bytes : format.count;
  return html`<${Panel} title="Any metric" sources=${[[metric]]} formatValue=${formatValue} period=${period} actions=${picker} />`;
}

export function ChartsPage({ query }) {
  const period = Object.keys(PERIODS).find((name) => name === query.get('period')) ?? '1h';
  const metric = query.get('metric') ?? 'objects_total';
  return html`
    <${PageHeader} title="Charts" subtitle="Metrics history of the node that serves this page">
      <nav class="btn-group" aria-label="Period">
        ${Object.keys(PERIODS).map((name) => html`
          <a class="btn btn-default ${name === period ? 'active' : ''}" aria-current=${name === period} href=${url`#/charts?period=${name}&metric=${metric}`}>${name}</a>`)}
      </nav>
    <//>
    <div class="columns even charts">${PANELS.map((panel) => html`<${Panel} ...${panel} period=${period} />`)}</div>
    <${Explorer} metric=${metric} period=${period} />`;
}
