// The page `#/buckets?bucket=NAME&history=true`. It shows a folder as it was `at` a time, or else its
// deleted objects, or the deleted versions of a `key`. `deleted_at` selects a deleted bucket of that name.
import { html, useEffect, useMemo, useState } from '../lib.js';
import { url, useResource } from '../api.js';
import { COLORS, Chart, ValuesButton } from '../chart.js';
import { Card, Empty, Icon, Loaded, PageHeader, Status, Table, Time } from '../components.js';
import { localTime, toFieldValue } from '../time-range.js';
import * as format from '../format.js';
import { DEFAULT_PAGE_SIZE, Pager, SearchForm, SelectAll, readView } from './folder.js';
import { Breadcrumbs, parameters, visibleName } from './location.js';
import { iconOf } from './preview.js';
import { RestoresCard, StartRestoreButton } from './restores.js';

const ACTIVITY = 'Deletes and overwrites';
const EFFECTS = { returns: ['deleted', 'danger'], changes: ['overwritten', 'warning'], unchanged: ['unchanged', 'secondary'] };

const toTimestamp = (millis) => new Date(millis).toISOString();

/** Returns the last moment at which a deleted bucket existed. The API selects the bucket by it. */
const lastMomentOf = ({ deleted_at }) => deleted_at && toTimestamp(Date.parse(deleted_at) - 1);

function toPlot({ from, to, step_seconds, points }) {
  const [fromMillis, stepMillis] = [Date.parse(from), step_seconds * 1000];
  const steps = Math.max(1, Math.ceil((Date.parse(to) - fromMillis) / stepMillis));
  const byStep = new Map(points.map((point) => [Math.round((Date.parse(point.time) - fromMillis) / stepMillis), point]));
  const series = (member, color) => ({
    label: format.words(member),
    color,
    points: Array.from({ length: steps }, (_, step) => [fromMillis + step * stepMillis, byStep.get(step)?.[member] ?? 0]),
    summary: points.reduce((sum, point) => sum + point[member], 0),
  });
  return {
    series: [series('deletes', COLORS[3]), series('overwrites', COLORS[1])],
    fromMillis,
    toMillis: fromMillis + steps * stepMillis,
    stepMillis,
    formatValue: format.count,
    wholeTicks: true,
    summaryLabel: 'Total',
  };
}

function ActivityCard({ bucket, view }) {
  const range = parameters({ from: view.from, to: view.to, at: lastMomentOf(view) });
  const activity = useResource(url`/api/v1/buckets/${bucket.name}/activity?` + range.slice(1), [], 0);
  const { data } = activity;
  const plot = useMemo(() => data && toPlot(data), [data]);
  const show = (changes) => (location.hash = bucket.link({ ...view, after: '', ...changes }));
  // The API's times are finer than those of a browser, so the bounds are passed on as they came.
  const clamp = (millis) => (millis <= Date.parse(data.from) ? data.from : millis >= Date.parse(data.to) ? data.to : toTimestamp(millis));
  const picked = Date.parse(view.at);
  const marks = picked >= plot?.fromMillis && picked <= plot.toMillis ? [{ fromMillis: picked, tone: 'accent', label: 'Shown below' }] : [];
  const actions = html`
    ${(view.to || data?.from !== data?.earliest) && html`
      <a class="btn btn-sm btn-default" href=${bucket.link({ ...view, from: data?.earliest, to: '' })}>Whole history</a>`}
    ${plot && html`<${ValuesButton} title=${ACTIVITY} plot=${plot} />`}`;
  return html`
    <${Card} title="${ACTIVITY} in the bucket" id="activity" actions=${actions}>
      <${Loaded} resource=${activity}>
        ${() => html`
          ${data.truncated && html`<div class="outdated">These numbers are estimates. Zoom in for better ones.</div>`}
          <${Chart} title=${ACTIVITY} plot=${plot} marks=${marks} onPick=${(millis) => show({ at: clamp(millis), key: '' })}
            onZoom=${(from, to) => show({ from: clamp(from), to: clamp(Math.max(to, from + 1000)) })} />
          <footer class="detail">
            Drag to zoom in, then click where the damage begins. That picks the start of a step of ${format.duration(data.step_seconds)}.
            The history starts at ${localTime(Date.parse(data.earliest))}.
          </footer>`}
      <//>
    <//>`;
}

function TimeForm({ bucket, view }) {
  const shown = Date.parse(view.at);
  function submit(event) {
    event.preventDefault();
    location.hash = bucket.link({ ...view, after: '', at: toTimestamp(Date.parse(event.target.elements.at.value)) });
  }
  return html`
    <form class="actions" onSubmit=${submit}>
      <label for="history-time">As it was at</label>
      <input class="form-control w-auto" id="history-time" name="at" type="datetime-local" step="1" required
        key=${view.at} defaultValue=${shown ? toFieldValue(shown, true) : ''} />
      <button class="btn btn-default">Show</button>
      ${view.at && !view.deleted_at && html`<a class="btn btn-default" href=${bucket.link({ ...view, after: '', at: '' })}>Deleted objects</a>`}
    </form>`;
}

/** Restores the `rows` of the listing, or the whole bucket if there are none. */
function RestoreRowsButton({ bucket, view, rows, ...button }) {
  const scope = {
    to: view.at || undefined,
    prefixes: rows.filter((row) => row.folder).map((row) => row.key),
    keys: rows.filter((row) => !row.folder).map((row) => row.key),
    version_id: view.key ? rows[0].version_id : undefined,
  };
  return html`<${StartRestoreButton} name=${bucket.name} scope=${scope} deleted=${!!view.deleted_at} ...${button} />`;
}

function Entries({ bucket, view, page }) {
  const [keys, setKeys] = useState([]);
  const rows = [...page.common_prefixes.map((key) => ({ key, folder: true })), ...page.objects];
  const chosen = new Set(keys);
  const selected = rows.filter((row) => chosen.has(row.key));
  const toggle = (key) => setKeys(chosen.has(key) ? keys.filter((other) => other !== key) : [...keys, key]);
  function nameCell({ key, folder }) {
    const name = visibleName(key.slice(view.prefix.length) || key);
    const label = html`<${Icon} name=${folder ? 'folder-fill' : iconOf(key)} /><span>${name}</span>`;
    return html`
      <div class="entry">
        ${!view.key && html`
          <input class="form-check-input" type="checkbox" aria-label="Select ${name}" checked=${chosen.has(key)} onChange=${() => toggle(key)} />`}
        ${folder || !(view.key || view.deleted_at)
          ? html`<a class="name" href=${bucket.link(folder ? { prefix: key, size: view.size } : { key, at: '' })}>${label}</a>`
          : html`<span class="name">${label}</span>`}
      </div>`;
  }
  const columns = [
    ['Name', nameCell, '', 'key'],
    ['Size', (row) => !row.folder && format.bytes(row.size), 'number', 'size'],
    ['Modified', (row) => !row.folder && localTime(Date.parse(row.modified)), '', 'modified'],
    view.at
      ? ['Since then', ({ effect }) => effect && html`<${Status} value=${EFFECTS[effect][0]} tone=${EFFECTS[effect][1]} />`, '', 'effect']
      : ['Deleted', (row) => !row.folder && html`<${Time} value=${row.deleted} />`, '', 'deleted'],
    ['', (row) => row.effect !== 'unchanged' && html`
      <${RestoreRowsButton} bucket=${bucket} view=${view} rows=${[row]}>Restore<//>`, 'row-actions'],
  ];
  const empty = view.at
    ? html`<${Empty} icon="folder2-open" title="Nothing was here at that time" />`
    : html`
      <${Empty} icon="trash" title="Nothing deleted is kept here">
        ${view.key ? 'For the versions that still exist, go back to the present.' : 'To find what was overwritten, choose a time.'}
      <//>`;
  return html`
    ${view.at && !page.history_complete && html`
      <div class="outdated">Soft delete does not cover this time, so versions that have been deleted since may be missing.</div>`}
    ${!view.key && rows.length > 0 && html`
      <div class="selection-bar">
        <${SelectAll} rows=${rows} selected=${selected} onSelect=${setKeys} />
        ${selected.length > 0 && html`<${RestoreRowsButton} bucket=${bucket} view=${view} rows=${selected}>Restore selected<//>`}
      </div>`}
    <${Table} columns=${columns} rows=${rows} rowKey=${(row) => row.version_id ?? row.key} partial=${!!view.after || page.next != null} empty=${empty} />
    <${Pager} bucket=${bucket} view=${view} next=${page.next} />`;
}

/** The node examines a bounded number of keys per request, so pages without a match are skipped here. */
function Listing({ bucket, view }) {
  const [after, setAfter] = useState(view.after);
  const selection = view.key ? { key: view.key } : { at: view.at, prefix: view.prefix + view.search, delimiter: '/' };
  const path = url`/api/v1/buckets/${bucket.name}/history?limit=${view.size ?? DEFAULT_PAGE_SIZE}` + parameters({ ...selection, after });
  const resource = useResource(path, [], 0);
  const page = resource.data;
  const skipTo = page && !page.objects.length && !page.common_prefixes.length && page.next;
  useEffect(() => {
    if (skipTo) setAfter(skipTo);
  }, [skipTo]);
  return html`<${Loaded} resource=${skipTo ? {} : resource}>${() => html`<${Entries} bucket=${bucket} view=${view} page=${page} />`}<//>`;
}

function describeView({ key, at, deleted_at }) {
  if (key) return `Deleted versions of ${visibleName(key)}`;
  const deletion = deleted_at && `This bucket was deleted at ${localTime(Date.parse(deleted_at))}. `;
  return deletion + (at ? `As it was at ${localTime(Date.parse(at))}` : !deletion ? 'Deleted objects' : '');
}

export function History({ bucket: present, query }) {
  const kept = Object.fromEntries(['history', 'deleted_at', 'at', 'from', 'to'].map((name) => [name, query.get(name) ?? '']));
  const bucket = { ...present, link: (values) => present.link({ ...kept, ...values }) };
  const view = { ...readView(query), ...kept, key: query.get('key') };
  const needsTime = view.deleted_at && !view.at;
  return html`
    <${Breadcrumbs} bucket=${bucket} path=${view.key ?? view.prefix} />
    <${PageHeader} title="History of ${bucket.name}" subtitle=${describeView(view)}>
      ${!view.deleted_at && html`
        <a class="btn btn-default" href=${present.link({ prefix: view.prefix, key: view.key })}><${Icon} name="folder2-open" /> Back to the present</a>`}
      ${!view.key && !needsTime && html`
        <${RestoreRowsButton} style="btn-primary" bucket=${bucket} view=${view} rows=${view.prefix ? [{ key: view.prefix, folder: true }] : []}>
          <${Icon} name="arrow-counterclockwise" /> Restore ${!view.at ? 'all deleted objects' : view.prefix ? 'folder' : 'bucket'}
        <//>`}
    <//>
    ${!view.deleted_at && html`<${RestoresCard} name=${bucket.name} />`}
    ${!view.key && html`<${ActivityCard} bucket=${bucket} view=${view} />`}
    <${Card} id="history">
      ${!view.key && html`
        <div class="card-header"><${TimeForm} bucket=${bucket} view=${view} /><${SearchForm} key=${view.prefix} bucket=${bucket} view=${view} /></div>`}
      ${needsTime
        ? html`<${Empty} icon="clock-history" title="Choose a time">The bucket can come back as it was then.<//>`
        : html`<${Listing} key=${bucket.link({ ...view, from: '', to: '' })} bucket=${bucket} view=${view} />`}
    <//>`;
}
