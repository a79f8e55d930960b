// What the charts show. A panel selects a history, as `useHistory` takes it, and turns it into the `lines` of a chart.
import { COLORS } from '../chart.js';
import * as format from '../format.js';

const [GOLD, , , RED] = COLORS;

export const REQUESTS = 's3_request_duration_seconds_count';
export const LATENCY = 's3_request_duration_seconds';

const perSecond = (value) => `${format.count(value)}/s`;
const bytesPerSecond = (value) => `${format.bytes(value)}/s`;
const percent = (ratio) => `${format.count(100 * ratio)}%`;

export function seconds(value) {
  return value >= 1 ? `${format.count(value)} s` : format.millis(value == null ? null : value * 1000);
}

export const hasWholeTicks = (panel) => ![perSecond, percent, seconds].includes(panel.formatValue);

const toLine = (label, { points, overall }, color) => ({ label, points, summary: overall, color });

/** A counter that has no series has not counted anything. */
const zeros = (history) => ({ points: history.observed.map((start) => [start, 0]), overall: 0 });

const byLabel = (name) => (history) => history.series.map((series) => toLine(series.labels[name], series));

/** One line for each metric, given with its label. */
function metrics(labels) {
  return { metrics: Object.keys(labels), lines: (history) => history.series.map((series) => toLine(labels[series.metric], series)) };
}

/** The rate of all nodes, followed by that of each if there are several. */
function totalAndNodes(history) {
  const totals = new Map(zeros(history).points);
  history.series.forEach(({ points }) => points.forEach(([start, value]) => totals.set(start, totals.get(start) + value)));
  const points = [...totals];
  if (history.series.length <= 1) return [toLine('Total', { points, overall: history.series[0]?.overall ?? 0 })];
  // A node's average covers only the steps in which it ran.
  const overall = history.series.reduce((sum, node) => sum + (node.overall * node.points.length) / points.length, 0);
  return [toLine('Total', { points, overall }), ...byLabel('instance')(history)];
}

function errorLines(history) {
  const find = (status) => history.series.find(({ labels }) => labels.status === status) ?? zeros(history);
  return [toLine('Client errors (4xx)', find('4xx'), GOLD), toLine('Server errors (5xx)', find('5xx'), RED)];
}

/** Keeps the origins of the selected node. */
const originLines = (history, { origins }) => byLabel('origin')(history).filter(({ label }) => origins?.includes(label) ?? true);

const RATE = { statistic: 'rate', summaryLabel: 'Average', formatValue: perSecond };
const BYTE_RATE = { ...RATE, formatValue: bytesPerSecond };
const NO_REQUESTS = 'No requests in this range';

/** `byOperation` follows the selected operation. */
export const S3_PANELS = [
  { ...RATE, id: 'requests', title: 'Requests', metrics: [REQUESTS], groupBy: ['instance'], byOperation: true, lines: totalAndNodes },
  { ...RATE, id: 'errors', title: 'Errors', metrics: [REQUESTS], groupBy: ['status'], byOperation: true, lines: errorLines },
  {
    id: 'latency', title: 'Latency', metrics: [LATENCY], statistic: 'percentiles', byOperation: true, lines: byLabel('percentile'),
    formatValue: seconds, summaryLabel: 'All requests', empty: NO_REQUESTS,
  },
  { ...RATE, id: 'operations', title: 'Requests by operation', metrics: [REQUESTS], groupBy: ['operation'], lines: byLabel('operation'), empty: NO_REQUESTS },
  { ...BYTE_RATE, id: 'throughput', title: 'Throughput', ...metrics({ s3_received_bytes_total: 'Received', s3_sent_bytes_total: 'Sent' }) },
  { id: 'transfers', title: 'Transfers in progress', statistic: 'sum', formatValue: format.count, ...metrics({ gateway_transfers: 'Transfers' }) },
];

const BUSIEST = { empty: 'No data. Only the 200 busiest buckets are measured.' };
const LARGEST = { statistic: 'avg', empty: 'No data. Only the 200 largest buckets are measured.' };

export const BUCKET_TRAFFIC_PANELS = [
  { ...RATE, ...BUSIEST, id: 'requests', title: 'Requests', ...metrics({ bucket_requests_total: 'Requests' }) },
  {
    ...RATE, ...BUSIEST, id: 'errors', title: 'Errors',
    ...metrics({ bucket_client_errors_total: 'Client errors (4xx)', bucket_server_errors_total: 'Server errors (5xx)' }),
  },
  { ...BYTE_RATE, ...BUSIEST, id: 'received', title: 'Received', ...metrics({ bucket_received_bytes_total: 'Received' }) },
  { ...BYTE_RATE, ...BUSIEST, id: 'sent', title: 'Sent', ...metrics({ bucket_sent_bytes_total: 'Sent' }) },
];

export const BUCKET_SIZE_PANELS = [
  { ...LARGEST, id: 'size', title: 'Size', formatValue: format.bytes, ...metrics({ bucket_used_bytes: 'Size' }) },
  { ...LARGEST, id: 'objects', title: 'Objects and versions', formatValue: format.count, ...metrics({ bucket_used_objects: 'With delete markers and uploads' }) },
];

/** `clusterWide` does not depend on the selected node. */
export const CAPACITY_PANEL = {
  id: 'capacity', title: 'Usable capacity left', metrics: ['pool_usable_bytes'], statistic: 'avg', groupBy: ['layout'], clusterWide: true,
  formatValue: format.bytes, lines: (history) => history.series.map((series) => toLine(`Layout ${series.labels.layout}`, series)),
};

export const STORED_PANEL =
  { id: 'stored', title: 'Stored data', statistic: 'avg', clusterWide: true, formatValue: format.bytes, ...metrics({ stored_bytes: 'Objects' }) };

export const HEAL_PANELS = [
  {
    id: 'heal-queue', title: 'Heal queue', statistic: 'max', clusterWide: true, formatValue: format.count,
    ...metrics({ heal_queue_due: 'Due', heal_queue_waiting: 'Waiting', heal_queue_running: 'Running', heal_queue_unrecoverable: 'Unrecoverable' }),
  },
  {
    id: 'degraded', title: 'Objects at risk', statistic: 'max', clusterWide: true, formatValue: format.count,
    ...metrics({ objects_degraded: 'Reduced redundancy', objects_without_spare: 'No redundancy', objects_unreadable: 'Unreadable' }),
  },
  { ...BYTE_RATE, id: 'repairs', title: 'Heal throughput', metrics: ['repaired_bytes_total'], groupBy: ['instance'], lines: totalAndNodes },
  {
    id: 'scans', title: 'Scan throughput', statistic: 'avg', clusterWide: true, formatValue: bytesPerSecond, summaryLabel: 'Average',
    ...metrics({ scan_rate_bytes_per_second: 'Scanned' }),
  },
];

const BY_ORIGIN = { groupBy: ['origin'], lines: originLines };
const BY_NODE = { statistic: 'avg', groupBy: ['instance'], lines: byLabel('instance') };

export const HARDWARE_PANELS = [
  { ...BY_ORIGIN, id: 'origin-latency', title: 'Origin latency (highest p99)', metrics: ['origin_latency_p99_seconds'], statistic: 'max', formatValue: seconds },
  { ...BY_ORIGIN, id: 'origin-space', title: 'Origin space used', metrics: ['origin_used_ratio'], statistic: 'avg', formatValue: percent },
  { ...BY_NODE, id: 'processor', title: 'Host processor', metrics: ['host_cpu_usage_ratio'], formatValue: percent },
  { ...BY_NODE, id: 'memory', title: 'Host memory used', metrics: ['host_memory_used_bytes'], formatValue: format.bytes },
];
