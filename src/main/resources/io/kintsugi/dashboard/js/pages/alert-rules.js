import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, ConfirmButton, Detail, Dialog, DialogButton, Empty, Field, Form, Loaded, Status, Table, closeDialog, toast } from '../components.js';
import * as format from '../format.js';

const SEVERITIES = ['critical', 'warning', 'info'];
const MAX_PREVIEW_SERIES = 5;
const API = '/api/v1/monitoring';
const canWrite = () => can('monitoring:write');

export function RuleDialog({ rule }) {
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

export function Rules() {
  const empty = html`<${Empty} title="No rules" />`;
  return html`
    <${Loaded} resource=${useResource('/api/v1/monitoring/rules')}>
      ${({ rules }) => html`<${Table} rows=${rules} columns=${RULE_COLUMNS} rowKey=${(row) => row.id ?? row.name} empty=${empty} />`}
    <//>`;
}
