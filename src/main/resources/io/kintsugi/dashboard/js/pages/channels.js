import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Detail, Empty, Field, FormDialog, Loaded, Table, Time } from '../components.js';
import * as format from '../format.js';

const API = '/api/v1/monitoring';
const canWrite = () => can('monitoring:write');

export function ChannelDialog() {
  const create = (values) => request('POST', '/api/v1/monitoring/channels', { type: 'webhook', ...values });
  return html`
    <${FormDialog} title="Add a channel" submitLabel="Add channel" done="Channel added" onSubmit=${create}>
      <${Field} name="name" label="Name" required />
      <${Field} name="url" label="Webhook URL" type="url" required />
    <//>`;
}

async function testChannel(name) {
  const result = await request('POST', API + url`/channels/${name}/test`);
  if (!result.delivered) throw new Error(result.error);
}

const CHANNEL_COLUMNS = [
  ['Channel', (channel) => html`<strong>${channel.name}</strong><${Detail}>${channel.endpoint}<//>`],
  ['Type', (channel) => format.words(channel.type)],
  ['Pending', (channel) => format.count(channel.pending), 'number'],
  ['Last delivery', (channel) => html`<${Time} value=${channel.last_delivered_at} fallback="Never" /><${Detail}>${channel.last_error}<//>`],
  ['', ({ name }) => canWrite() && html`<${ActionButton} action=${() => testChannel(name)} done="Test notification delivered">Send test<//>`, 'row-actions'],
];

export function Channels() {
  const empty = html`<${Empty} icon="send" title="Nobody is notified of alerts" />`;
  return html`
    <${Loaded} resource=${useResource('/api/v1/monitoring/channels')}>
      ${({ channels }) => html`<${Table} rows=${channels} columns=${CHANNEL_COLUMNS} rowKey=${(row) => row.id ?? row.name} empty=${empty} />`}
    <//>`;
}
