// The parts of lifecycle rules and dry runs that concern storage classes.
import { html, useState } from '../lib.js';
import { can, url, useResource } from '../api.js';
import { Field, Loaded } from '../components.js';
import { parseIfEdited } from '../edits.js';
import * as format from '../format.js';

const MAX_TRANSITIONS = 10;
const KINDS = [['current', 'Objects'], ['noncurrent', 'Old versions']];

const showTime = ({ at, after }) => (at ? at.slice(0, 10) : after);
const parseTime = (text) => (/^\d{4}-\d\d-\d\d$/.test(text.trim()) ? { at: `${text.trim()}T00:00:00Z` } : { after: text });

export function describeTransition({ storage_class: target, noncurrent, after, at, keep_noncurrent: keep }) {
  const subject = noncurrent ? `Old versions${keep ? ` beyond the newest ${keep}` : ''}` : 'Objects';
  return `${subject} move to ${target} ${at ? `from ${at}` : `after ${after}`}`;
}

/** Returns the transitions that the form shows. A row's number is its index in `stored`, unless it is new. */
export function readTransitions(values, stored = []) {
  return Object.keys(values).map((name) => name.match(/^move_kind_(\d+)$/)?.[1]).filter(Boolean).map((row) => {
    const old = stored[row] ?? {};
    return {
      storage_class: values[`move_class_${row}`],
      ...parseIfEdited(values[`move_time_${row}`], showTime(old), { at: old.at, after: old.after }, parseTime),
      ...(values[`move_kind_${row}`] === 'noncurrent' && { noncurrent: true, keep_noncurrent: values[`move_keep_${row}`] }),
    };
  });
}

function TransitionRow({ row, transition, names, onRemove }) {
  const [kind, setKind] = useState(transition.noncurrent ? 'noncurrent' : 'current');
  return html`
    <${Field} half name="move_kind_${row}" label="Move" options=${KINDS} value=${transition.noncurrent ? 'noncurrent' : 'current'}
      onChange=${(event) => setKind(event.target.value)} />
    <${Field} half name="move_class_${row}" label="To the storage class" required value=${transition.storage_class}
      list="storage-class-names" placeholder=${names.length ? `For example ${names.at(-1)}` : ''} />
    <${Field} half name="move_time_${row}" label="After" required value=${showTime(transition)}
      placeholder=${kind === 'current' ? 'For example 30d, or a date: 2030-01-01' : 'For example 7d'} />
    ${kind === 'noncurrent' && html`
      <${Field} half name="move_keep_${row}" label="But leave the newest" type="number" min="0" max="100"
        value=${transition.keep_noncurrent || ''} placeholder="0 old versions" />`}
    <div class="full"><button type="button" class="btn btn-sm btn-default" onClick=${onRemove}>Remove this transition</button></div>`;
}

/** The fields that `readTransitions` reads. Adding or removing a row counts as input. */
export function TransitionFields({ transitions = [] }) {
  const [rows, setRows] = useState(transitions.map((_, index) => index));
  const classes = useResource(can('monitoring:read') && '/api/v1/storage-classes', [], 0).data?.storage_classes ?? [];
  const names = classes.map(({ name }) => name);
  const change = (next) => () => {
    document.getElementById('transitions').dispatchEvent(new Event('input', { bubbles: true }));
    setRows(next);
  };
  return html`
    <details class="full more-fields" id="transitions" open=${transitions.length > 0}>
      <summary>Move to other storage classes</summary>
      <datalist id="storage-class-names">${names.map((name) => html`<option value=${name} />`)}</datalist>
      <div class="fields">
        ${rows.map((row) => html`
          <${TransitionRow} key=${row} row=${row} transition=${transitions[row] ?? {}} names=${names}
            onRemove=${change(rows.filter((other) => other !== row))} />`)}
        <div class="full">
          ${rows.length < MAX_TRANSITIONS && html`
            <button type="button" class="btn btn-sm btn-default" onClick=${change([...rows, Math.max(transitions.length - 1, ...rows) + 1])}>Add a transition</button>`}
          <div class="form-text">Objects below 128 KiB stay where they are, unless the rule selects by size.</div>
        </div>
      </div>
    </details>`;
}

export const describeMove = ({ from, to, count, bytes }) => `${format.plural(count, 'object')} (${format.bytes(bytes)}) from ${from} to ${to}`;

/** The result of a dry run: how much would move, how long that takes and what it costs. */
export function MoveEstimate({ moves }) {
  const { seconds, seconds_is_minimum: minimum, monthly_cost_change: cost } = moves;
  return html`
    ${moves.classes.map((move) => html`<div>${describeMove(move)}</div>`)}
    ${moves.sampled && html`<div>These figures are projected from a sample.</div>`}
    <div>
      ${seconds === undefined
        ? 'The duration is unknown until a deep scan has measured the origins.'
        : `That takes ${minimum ? 'at least' : 'about'} ${format.duration(seconds)}.`}
      ${cost !== undefined && ` The monthly cost of storage ${cost < 0 ? 'falls' : 'rises'} by ${Math.abs(cost).toFixed(2)}.`}
    </div>`;
}

/** Shows an administrator what a change of a bucket's class would move. */
export function BucketClassPreview({ bucket, storageClass }) {
  const moves = useResource(url`/admin/storage-class-preview?bucket=${bucket}&storage_class=${storageClass}`, [], 0);
  return html`
    <div class="full alert alert-info" id="class-preview" role="status">
      <${Loaded} resource=${moves}>
        ${(data) => (data.count ? html`<strong>Saving would move</strong><${MoveEstimate} moves=${data} />` : 'No data would move.')}
      <//>
    </div>`;
}

export const Warnings = ({ warnings = [] }) => warnings.map((text) => html`<div class="full alert alert-warning" role="status">${text}</div>`);
