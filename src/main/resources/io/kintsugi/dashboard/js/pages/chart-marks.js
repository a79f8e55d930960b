// The alerts and heals that are marked in the charts.
import { html, useState } from '../lib.js';
import { url, useResource } from '../api.js';
import { Card, Empty, Status, Table, toneOf } from '../components.js';
import { axisOf, useHistory } from '../metric-history.js';
import { localTime } from '../time-range.js';
import * as format from '../format.js';

const MAX_ALERTS = 1_000;
const PAGE_ROWS = 10;

/** Joins consecutive steps in which shards were repaired. */
function healMarks(history) {
  const heals = [];
  for (const [start, shards] of history.series[0]?.points.filter(([, value]) => value > 0) ?? []) {
    if (heals.at(-1)?.toMillis !== start) heals.push({ fromMillis: start, shards: 0 });
    heals.at(-1).toMillis = start + history.step_millis;
    heals.at(-1).shards += shards;
  }
  return heals.map(({ shards, ...period }) =>
    ({ ...period, kind: 'Heal', tone: 'success', label: `${format.plural(Math.max(1, Math.round(shards)), 'shard')} repaired` }));
}

function alertMark(alert) {
  return {
    fromMillis: Date.parse(alert.fired_at ?? alert.created_at),
    resolvedMillis: alert.resolved_at && Date.parse(alert.resolved_at),
    kind: format.words(alert.severity),
    tone: toneOf(alert.severity),
    label: alert.title,
  };
}

/**
 * Returns the marks of a range, newest first. For one node, these are its own heals and the alerts that name no other node.
 *
 * @returns {{marks: object[], omission?: string, history?: object}}
 */
export function useMarks(range, node) {
  const heals = useHistory(range, { metrics: ['shards_repaired_total'], statistic: 'increase', labels: { instance: node } });
  const alerts = useResource(url`/api/v1/monitoring/alerts?limit=${MAX_ALERTS}`, ['alert'], 0);
  const failure = heals.error ?? alerts.error;
  if (!heals.data) return { marks: [], omission: failure?.message };
  const { fromMillis, toMillis } = axisOf(heals.data);
  const listed = alerts.data?.alerts ?? [];
  const fired = listed.filter(({ labels }) => !node || (labels.node ?? node) === node).map(alertMark);
  const truncated = alerts.data?.next_after && Date.parse(listed.at(-1).created_at) > fromMillis;
  return {
    marks: [...healMarks(heals.data), ...fired.filter((mark) => mark.fromMillis >= fromMillis && mark.fromMillis < toMillis)]
      .sort((a, b) => b.fromMillis - a.fromMillis),
    omission: failure?.message ?? (truncated && `Only the newest ${format.count(MAX_ALERTS)} alerts are considered.`),
    history: heals.data,
  };
}

export const MarkKey = () => html`
  <p class="mark-key detail">
    <span><i class="mark-alert"></i>An alert fired</span>
    <span><i class="mark-heal"></i>Shards were repaired</span>
    <span>A gap: no data, as while a node is down</span>
    <span class="d-none d-lg-inline">Drag across a chart to zoom in</span>
  </p>`;

const endOf = (mark) => mark.toMillis ?? mark.resolvedMillis;

const COLUMNS = [
  ['Event', (mark) => mark.label, 'subject', 'label'],
  ['Kind', (mark) => html`<${Status} tone=${mark.tone}>${mark.kind}<//>`, '', 'kind'],
  ['From', (mark) => localTime(mark.fromMillis), '', 'fromMillis'],
  ['Until', (mark) => (endOf(mark) ? localTime(endOf(mark)) : 'Still firing')],
];

export function MarkList({ marks, omission }) {
  const [shown, setShown] = useState(PAGE_ROWS);
  return html`
    <${Card} title="Alerts and heals in this range" id="marks">
      ${omission && html`<div class="outdated">Some may be missing. ${omission}</div>`}
      <${Table} rows=${marks} limit=${shown} columns=${COLUMNS} empty=${!omission && html`<${Empty} icon="check2-circle" title="None" />`} />
      ${marks.length > shown && html`<footer><button class="btn btn-default" onClick=${() => setShown(shown + 5 * PAGE_ROWS)}>Show more</button></footer>`}
    <//>`;
}
