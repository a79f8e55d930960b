import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Detail, Empty, Field, FormDialog, Loaded, Table, Time } from '../components.js';
import * as format from '../format.js';

const API = '/api/v1/monitoring';
const canWrite = () => can('monitoring:write');

export function SilenceDialog({ matchers }) {
  const create = (values) => request('POST', `${API}/silences`, { ...values, matchers: format.pairs(values.matchers) });
  return html`
    <${FormDialog} title="Silence notifications" submitLabel="Silence" done="Silence created" onSubmit=${create}>
      <${Field} name="matchers" label="Alerts with these labels" required value=${format.pairText(matchers)} placeholder="origin=disk-3" help="Separate name=value pairs with commas." />
      <${Field} name="duration" label="Duration" required value="2h" />
      <${Field} name="comment" label="Reason" required placeholder="Replacing the disk" />
    <//>`;
}

const SILENCE_COLUMNS = [
  ['Labels', (silence) => html`<code>${format.pairText(silence.matchers)}</code>`],
  ['Reason', (silence) => html`${silence.comment}<${Detail}>${silence.created_by}<//>`],
  ['Ends', (silence) => html`<${Time} value=${silence.ends_at} />`],
  ['', ({ id }) => canWrite() && html`<${ActionButton} action=${() => request('DELETE', API + url`/silences/${id}`)} done="Silence removed">Remove<//>`, 'row-actions'],
];

export function Silences() {
  const empty = html`<${Empty} icon="bell-slash" title="No silences">A silence holds back notifications during maintenance.<//>`;
  return html`
    <${Loaded} resource=${useResource('/api/v1/monitoring/silences')}>
      ${({ silences }) => html`<${Table} rows=${silences} columns=${SILENCE_COLUMNS} rowKey=${(row) => row.id ?? row.name} empty=${empty} />`}
    <//>`;
}
