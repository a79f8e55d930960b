import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Card, ConfirmButton, Detail, Dialog, DialogButton, Empty, Field, Form, FormDialog, Icon, Loaded, PageHeader, Status, Table, Tabs, Time, closeDialog, toast, toneOf } from '../components.js';
import * as format from '../format.js';

const API = '/api/v1/monitoring';
const SEVERITIES = ['critical', 'warning', 'info'];
const MAX_PREVIEW_SERIES = 5;

export const OPEN_ALERTS = `${API}/alerts?state=firing`;

const canWrite = () => can('monitoring:write');

/** Sets the commands that an alert quotes in backticks as code. */
const withCode = (text) => text.split('`').map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));

function SilenceDialog({ matchers }) {
  const create = (values) => request('POST', `${API}/silences`, { ...values, matchers: format.pairs(values.matchers) });
  return html`
    <${FormDialog} title="Silence notifications" submitLabel="Silence" done="Silence created" onSubmit=${create}>
      <${Field} name="matchers" label="Alerts with these labels" required value=${format.pairText(matchers)} placeholder="origin=disk-3" help="Separate name=value pairs with commas." />
      <${Field} name="duration" label="Duration" required value="2h" />
      <${Field} name="comment" label="Reason" required placeholder="Replacing the disk" />
    <//>`;
}

function AlertActions({ alert, brief }) {
  const post = (action) => () => request('POST', API + url`/alerts/${alert.id}/${action}`);
  return html`
    <div class="actions">
      ${!alert.acknowledged && html`<${ActionButton} action=${post('acknowledge')}>Acknowledge<//>`}
      ${!brief && alert.rule && !alert.silenced_by && html`
        <${DialogButton} dialog=${html`<${SilenceDialog} matchers=${{ alertname: alert.rule, ...alert.labels }} />`}>Silence<//>`}
      ${!brief && html`<${ActionButton} action=${post('resolve')} done="Alert resolved">Resolve<//>`}
    </div>`;
}

function AlertItem({ alert, brief }) {
  const open = alert.state !== 'resolved';
  return html`
    <li class="tone-${open ? toneOf(alert.severity) : 'secondary'}">
      <div>
        <strong>${alert.title}</strong>
        ${!brief && alert.message && html`<span>${alert.message}</span>`}
        ${open && alert.action && html`<${Detail}>${withCode(alert.action)}<//>`}
        <div class="actions detail mt-1">
          <${Status} value=${alert.severity} />
          ${alert.acknowledged && html`<${Status}>Acknowledged by ${alert.acknowledged_by}<//>`}
          ${alert.silenced_by && html`<${Status} value="silenced" />`}
          ${alert.inhibited_by && html`<${Status}>Caused by ${alert.inhibited_by}<//>`}
          ${alert.no_data && html`<${Status} value="no-data" />`}
          <span>${open ? 'Started' : 'Resolved'} <${Time} value=${open ? alert.created_at : alert.resolved_at} /></span>
        </div>
      </div>
      ${open && canWrite() && html`<${AlertActions} alert=${alert} brief=${brief} />`}
    </li>`;
}

/** Lists the most severe alerts first. With `max`, shows only that many, in brief. */
export function AlertList({ alerts, max, history }) {
  if (!alerts.length) return html`<${Empty} icon="check2-circle" title=${history ? 'No resolved alerts' : 'No active alerts'} />`;
  const rank = (alert) => (history ? 0 : SEVERITIES.indexOf(alert.severity));
  return html`
    <ul class="alert-list">
      ${alerts.toSorted((a, b) => rank(a) - rank(b)).slice(0, max).map((alert) => html`<${AlertItem} key=${alert.id} alert=${alert} brief=${!!max} />`)}
    </ul>
    ${alerts.length > max && html`<footer><a href="#/alerts">${format.plural(alerts.length - max, 'more alert')}</a></footer>`}`;
}

function Alerts({ tab, after }) {
  const history = tab === 'history';
  const path = (history ? `${API}/alerts?state=resolved` : OPEN_ALERTS) + (after ? url`&after=${after}` : '');
  return html`
    <${Loaded} resource=${useResource(path, ['alert'])}>
      ${(data) => html`
        <${AlertList} alerts=${data.alerts} history=${history} />
        ${data.next_after && html`<footer><a class="btn btn-default" href=${url`#/alerts?tab=${tab}&after=${data.next_after}`}>Next page</a></footer>`}`}
    <//>`;
}

function RuleDialog({ rule }) {
  const names = useResource(`${API}/metric-names`, [], 0).data?.names ?? [];
  const [preview, setPreview] = useState();
  const current = rule ?? { aggregation: 'avg', window: '5m', comparison: 'above', for: '1m', severity: 'warning' };
  async function submit(values, button) {
    const body = rule?.built_in ? values : { ...values, labels: format.pairs(values.labels) };
    if (body.aggregation === 'last') body.window = '0s';
    if (button === 'preview') {
      setPreview(await request('POST', `${API}/rules/dry-run`, { name: rule?.name, ...body }));
      return;
    }
    await (rule ? request('PATCH', API + url`/rules/${rule.name}`, body) : request('POST', `${API}/rules`, body));
    closeDialog();
    toast('Rule saved');
  }
  return html`
    <${Dialog} title=${rule ? `Edit ${rule.name}` : 'Create a rule'}>
      <${Form} submitLabel="Save" onSubmit=${submit} extraActions=${!rule?.built_in && html`<button class="btn btn-default" value="preview">Dry run</button>`}>
        ${!rule && html`<${Field} name="name" label="Name" required placeholder="HealQueueLong" />`}
        ${!rule?.built_in && html`
          <${Field} half name="metric" label="Metric" required list="metric-names" value=${current.metric} />
          <${Field} half name="labels" label="Labels" value=${format.pairText(current.labels)} placeholder="origin=disk-3" />
          <${Field} half name="aggregation" label="Aggregation" options=${['last', 'avg', 'min', 'max', 'increase', 'rate']} value=${current.aggregation} />
          <${Field} half name="window" label="Over" value=${current.window} />
          <${Field} half name="comparison" label="Fires when" options=${['above', 'below']} value=${current.comparison} />`}
        <${Field} half name="threshold" label="Threshold" type="number" step="any" required value=${current.threshold} />
        <${Field} half name="for" label="For at least" value=${current.for} />
        <${Field} half name="severity" label="Severity" options=${SEVERITIES} value=${current.severity} />
        <datalist id="metric-names">${names.map((name) => html`<option value=${name} />`)}</datalist>
        ${preview && html`
          <div class="full alert alert-secondary" role="status">
            ${format.count(preview.breaching)} of ${format.count(preview.selected)} series cross the threshold now.
            ${preview.series.slice(0, MAX_PREVIEW_SERIES).map((series) => html`<${Detail}>${format.pairText(series.labels) || 'Value'}: ${format.count(series.value)}<//>`)}
          </div>`}
      <//>
    <//>`;
}

function RuleActions({ rule }) {
  const path = API + url`/rules/${rule.name}`;
  return html`
    ${!rule.built_in && html`
      <${ConfirmButton} label="Delete" title="Delete ${rule.name}?" action=${() => request('DELETE', path)} done="Rule deleted">The rule raises no further alerts.<//>`}
    <${DialogButton} dialog=${html`<${RuleDialog} rule=${rule} />`}>Edit<//>
    <${ActionButton} action=${() => request('PATCH', path, { enabled: !rule.enabled })}>${rule.enabled ? 'Disable' : 'Enable'}<//>`;
}

function condition(rule) {
  const value = rule.aggregation === 'last' ? rule.metric : `${rule.aggregation}(${rule.metric}, ${rule.window})`;
  return `${value} ${rule.comparison === 'above' ? '>' : '<'} ${rule.threshold}`;
}

const RULE_COLUMNS = [
  ['Rule', (rule) => html`<strong>${rule.name}</strong><${Detail}>${rule.built_in ? 'Built in' : 'Custom'}<//>`],
  ['Condition', (rule) => html`<code>${condition(rule)}</code><${Detail}>${format.pairText(rule.labels)}<//>`],
  ['For', (rule) => rule.for],
  ['Severity', (rule) => html`<${Status} value=${rule.enabled ? rule.severity : 'disabled'} />`],
  ['', (rule) => canWrite() && html`<${RuleActions} rule=${rule} />`, 'row-actions'],
];

const SILENCE_COLUMNS = [
  ['Labels', (silence) => html`<code>${format.pairText(silence.matchers)}</code>`],
  ['Reason', (silence) => html`${silence.comment}<${Detail}>${silence.created_by}<//>`],
  ['Ends', (silence) => html`<${Time} value=${silence.ends_at} />`],
  ['', ({ id }) => canWrite() && html`<${ActionButton} action=${() => request('DELETE', API + url`/silences/${id}`)} done="Silence removed">Remove<//>`, 'row-actions'],
];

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

const TABLES = {
  rules: [RULE_COLUMNS, html`<${Empty} title="No rules" />`],
  silences: [SILENCE_COLUMNS, html`<${Empty} icon="bell-slash" title="No silences">A silence holds back notifications during maintenance.<//>`],
  channels: [CHANNEL_COLUMNS, html`<${Empty} icon="send" title="Nobody is notified of alerts">Add a webhook, e-mail address or Alertmanager with <code>kintsugi channels add</code><//>`],
};

function Settings({ name }) {
  const [columns, empty] = TABLES[name];
  return html`
    <${Loaded} resource=${useResource(`${API}/${name}`)}>
      ${(data) => html`<${Table} rows=${data[name]} columns=${columns} rowKey=${(row) => row.id ?? row.name} empty=${empty} />`}
    <//>`;
}

export function AlertsPage({ query }) {
  const names = ['active', 'history', ...Object.keys(TABLES)];
  const tab = names.find((name) => name === query.get('tab')) ?? 'active';
  const create = (label, dialog) => html`<${DialogButton} style="btn-primary" dialog=${dialog}><${Icon} name="plus-lg" /> ${label}<//>`;
  return html`
    <${PageHeader} title="Alerts" subtitle="What needs attention, and who is told">
      ${canWrite() && tab === 'rules' && create('Create rule', html`<${RuleDialog} />`)}
      ${canWrite() && tab === 'silences' && create('Create silence', html`<${SilenceDialog} />`)}
    <//>
    <${Tabs} tabs=${names.map((name) => [`#/alerts?tab=${name}`, format.words(name)])} current="#/alerts?tab=${tab}" />
    <${Card} id="alerts">
      ${TABLES[tab] ? html`<${Settings} name=${tab} />` : html`<${Alerts} tab=${tab} after=${query.get('after')} />`}
    <//>`;
}
