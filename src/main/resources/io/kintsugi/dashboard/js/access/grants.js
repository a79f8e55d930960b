// Grants map a bucket name, a prefix such as `team-*`, or `*` to a level.
import { html, useId, useRef } from '../lib.js';
import { useResource } from '../api.js';
import { Detail, Icon } from '../components.js';
import * as format from '../format.js';

const LEVELS = {
  read: { label: 'Read', meaning: 'List and download objects.' },
  write: { label: 'Read and write', meaning: 'List, download, upload and delete objects.' },
  owner: { label: 'Full control', meaning: 'Read and write; create, configure, publish and delete the bucket.' },
};
const MAX_LISTED_GRANTS = 5;

let nextRowId = 0;

const newRow = (bucket = '', level = 'write') => ({ id: nextRowId++, bucket, level });

/** Returns the initial state of a `GrantPicker`. */
export function toRows(grants = {}) {
  const rows = Object.entries(grants).map(([bucket, level]) => newRow(bucket, level));
  return rows.length ? rows : [newRow()];
}

/** Returns the grants of a `GrantPicker` without its empty rows. Throws if a bucket is repeated. */
export function toGrants(rows) {
  const entries = rows.map(({ bucket, level }) => [bucket.trim(), level]).filter(([bucket]) => bucket);
  entries.forEach(([bucket], index) => {
    if (entries.findIndex(([other]) => other === bucket) < index) throw new Error(`${bucket} is listed twice. Keep one row.`);
  });
  return Object.fromEntries(entries);
}

/** Returns the names of all buckets and trees, or undefined while they are unknown. */
export function useBucketNames() {
  const buckets = useResource('/api/v1/buckets', [], 0).data?.buckets;
  const trees = useResource('/api/v1/trees', [], 0).data?.trees;
  return buckets && trees && [...buckets, ...trees].map(({ name }) => name).sort();
}

function describeScope(target, names) {
  if (target === '*') return 'Applies to all buckets, also future ones.';
  if (!names || !target || target === '.blocks') return '';
  if (!target.endsWith('*')) return names.includes(target) ? '' : 'No bucket has this name yet.';
  const covered = names.filter((name) => name.startsWith(target.slice(0, -1)));
  return `Applies to ${format.plural(covered.length, 'bucket')} now, and to future ones with this prefix.`;
}

/** Edits rows of a bucket and a level. The caller keeps the rows; see `toRows` and `toGrants`. */
export function GrantPicker({ rows, onChange, label = 'Bucket access', help }) {
  const id = useId();
  const element = useRef();
  const names = useBucketNames();
  const update = (row, change) => onChange(rows.map((other) => (other === row ? { ...row, ...change } : other)));
  function replaceRows(next) {
    onChange(next.length ? next : toRows());
    setTimeout(() => [...element.current.querySelectorAll('input')].at(-1).focus());
  }
  return html`
    <fieldset class="full grant-picker" ref=${element}>
      <legend class="form-label">${label}</legend>
      <datalist id=${id}>${['*', ...(names ?? [])].map((name) => html`<option value=${name} />`)}</datalist>
      ${rows.map((row, index) => html`
        <div class="grant" key=${row.id}>
          <input class="form-control" aria-label="Bucket ${index + 1}" list=${id} placeholder="Bucket or prefix*" autocomplete="off"
            autocapitalize="none" value=${row.bucket} onInput=${(event) => update(row, { bucket: event.target.value })} />
          <select class="form-select" aria-label="Access to bucket ${index + 1}" aria-describedby="${id}-${row.id}" value=${row.level}
            onChange=${(event) => update(row, { level: event.target.value })}>
            ${Object.entries(LEVELS).map(([level, { label: text }]) => html`<option value=${level}>${text}</option>`)}
          </select>
          <button type="button" class="btn btn-default" aria-label="Remove bucket ${index + 1}"
            onClick=${() => replaceRows(rows.filter((other) => other !== row))}><${Icon} name="x-lg" /></button>
          <div class="form-text" id="${id}-${row.id}">${LEVELS[row.level].meaning} ${describeScope(row.bucket.trim(), names)}</div>
        </div>`)}
      <button type="button" class="btn btn-sm btn-default" onClick=${() => replaceRows([...rows, newRow()])}>Add bucket</button>
      ${help && html`<div class="form-text">${help}</div>`}
    </fieldset>`;
}

export function GrantList({ grants }) {
  const entries = Object.entries(grants);
  return html`
    ${entries.slice(0, MAX_LISTED_GRANTS).map(([bucket, level]) => html`
      <div><span class="name">${bucket === '*' ? 'All buckets' : bucket}</span>: ${LEVELS[level].label.toLowerCase()}</div>`)}
    <${Detail}>${entries.length > MAX_LISTED_GRANTS && `and ${format.count(entries.length - MAX_LISTED_GRANTS)} more`}<//>`;
}
