import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Card, ConfirmButton, Detail, Dialog, DialogButton, Empty, Facts, Field, Form, Icon, Loaded, PageHeader, Status, Table, Time, closeDialog, toast } from '../components.js';
import * as format from '../format.js';

const GLOBAL = '/admin/policy/retention';
const SWEEP = `${GLOBAL}/sweep`;
const MAX_EXAMPLES = 5;
const AGES = [['expire_after', 'Objects'], ['noncurrent_after', 'Noncurrent versions'], ['abort_uploads_after', 'Unfinished uploads']];
const HISTORY = [['finished_tasks', 'Finished tasks'], ['alerts', 'Resolved alerts'], ['audit', 'Audit entries'], ['metrics', 'Metrics']];

function describeTotals(sweep) {
  const totals = Object.entries(sweep.expired).filter(([, total]) => total.count > 0);
  const describe = ([kind, { count, bytes }]) => `${format.words(kind)}: ${format.count(count)}${bytes ? ` (${format.bytes(bytes)})` : ''}`;
  return totals.map(describe).join(', ') || 'Nothing';
}

const Preview = ({ sweep }) => html`
  <div class="full alert alert-warning" id="preview" role="status">
    <strong>The next sweep would delete</strong>
    <div>${describeTotals(sweep)}</div>
    ${sweep.state !== 'completed' && html`<div>The preview is incomplete, so more may be deleted. ${sweep.error}</div>`}
    ${sweep.examples.slice(0, MAX_EXAMPLES).map((item) => html`<${Detail}>${item.bucket}/${item.key}<//>`)}
  </div>`;

/** Offers to save a change only after its dry run. Editing a field discards the dry run. */
function ChangeDialog({ title, path, policy, toChange, children }) {
  const [preview, setPreview] = useState();
  async function submit(values, action) {
    const change = { version: policy.version, ...toChange(values) };
    if (action === 'save' && JSON.stringify(change) === JSON.stringify(preview.change)) {
      await request('PUT', path, change);
      closeDialog();
      toast('Retention policy saved');
    } else {
      setPreview({ change, sweep: await request('POST', `${path}/dry-run`, change) });
    }
  }
  return html`
    <${Dialog} title=${title}>
      <div onInput=${() => setPreview(undefined)}>
        <${Form} submitLabel="Preview" onSubmit=${submit} extraActions=${preview && html`<button class="btn btn-danger" value="save">Save</button>`}>
          ${children}
          ${preview && html`<${Preview} sweep=${preview.sweep} />`}
        <//>
      </div>
    <//>`;
}

const otherRules = (policy, rule) => policy.rules.filter((other) => other !== rule);

const RuleDialog = ({ path, policy, rule = { enabled: true } }) => html`
  <${ChangeDialog} title=${rule.id ? `Rule ${rule.id}` : 'Add a rule'} path=${path} policy=${policy}
    toChange=${(values) => ({ rules: [...otherRules(policy, rule), { prefix: '', filter: rule.filter, ...values }] })}>
    <${Field} half name="id" label="Name" required value=${rule.id} />
    <${Field} half name="prefix" label="Key prefix" value=${rule.prefix} placeholder="Every key" />
    ${AGES.map(([name, label]) => html`<${Field} half name=${name} label="${label} expire after" value=${rule[name]} placeholder="Never; for example 30d" />`)}
    <${Field} half name="expire_at" label="Or objects expire from" value=${rule.expire_at} placeholder="For example 2030-01-01T00:00:00Z" />
    <${Field} half name="keep_noncurrent" label="Noncurrent versions to keep" type="number" min="0" max="100" value=${rule.keep_noncurrent} placeholder="0" />
    <${Field} name="remove_delete_markers" label="Remove delete markers that hide nothing" type="checkbox" value=${rule.remove_delete_markers} />
    <${Field} name="enabled" label="Enabled" type="checkbox" value=${rule.enabled} />
  <//>`;

const RemoveRuleDialog = ({ path, policy, rule }) => html`
  <${ChangeDialog} title="Remove the rule ${rule.id}?" path=${path} policy=${policy} toChange=${() => ({ rules: otherRules(policy, rule) })}>
    <p class="full">The global rules apply to every bucket that has no rules of its own.</p>
  <//>`;

const HistoryDialog = ({ policy }) => html`
  <${ChangeDialog} title="Keep history for" path=${GLOBAL} policy=${policy} toChange=${(values) => values}>
    ${HISTORY.map(([name, label]) => html`<${Field} half name=${name} label=${label} required value=${policy[name]} />`)}
    <p class="full detail">The preview does not count metrics.</p>
  <//>`;

function describeRule(rule) {
  return [
    ...AGES.filter(([name]) => rule[name]).map(([name, label]) => `${label} after ${rule[name]}`),
    rule.keep_noncurrent > 0 && `Keeps ${format.plural(rule.keep_noncurrent, 'noncurrent version')}`,
    rule.remove_delete_markers && 'Delete markers',
    rule.expire_at && `Objects from ${rule.expire_at}`,
    ...Object.entries(rule.filter?.tags ?? {}).map(([key, value]) => `Only with the tag ${key}=${value}`),
    rule.filter?.larger_than !== undefined && `Only above ${format.bytes(rule.filter.larger_than)}`,
    rule.filter?.smaller_than !== undefined && `Only below ${format.bytes(rule.filter.smaller_than)}`,
  ].filter(Boolean).map((line) => html`<div>${line}</div>`);
}

function Rules({ path, policy }) {
  const columns = [
    ['Rule', (rule) => html`<strong>${rule.id}</strong>`],
    ['Prefix', (rule) => (rule.prefix ? html`<code>${rule.prefix}</code>` : 'Every key')],
    ['Expires', describeRule],
    ['State', (rule) => html`<${Status} value=${rule.enabled ? 'enabled' : 'disabled'} />`],
    ['', (rule) => can('admin') && html`
      <${DialogButton} dialog=${html`<${RuleDialog} path=${path} policy=${policy} rule=${rule} />`}>Edit<//>
      <${DialogButton} dialog=${html`<${RemoveRuleDialog} path=${path} policy=${policy} rule=${rule} />`}>Remove<//>`, 'row-actions'],
  ];
  const empty = path === GLOBAL ? 'Objects expire only in buckets that have rules of their own.' : 'The global rules apply.';
  return html`<${Table} rows=${policy.rules} columns=${columns} rowKey=${(rule) => rule.id} empty=${html`<${Empty} title="No rules">${empty}<//>`} />`;
}

function SweepCard() {
  const sweep = useResource(SWEEP, [], 3_000);
  const action = sweep.data?.state === 'running'
    ? html`<${ActionButton} action=${() => request('DELETE', SWEEP)} done="Sweep cancelled">Cancel<//>`
    : html`
      <${ConfirmButton} label="Sweep now" title="Start a sweep?" action=${() => request('POST', SWEEP)} done="Sweep started">
        Everything that has expired is deleted now instead of within the next hour.
      <//>`;
  return html`
    <${Card} title="Latest sweep" id="sweep" actions=${can('admin') && action}>
      <${Loaded} resource=${sweep}>
        ${(data) => html`
          <${Facts} items=${[
            ['State', html`<${Status} value=${data.state} /><${Detail}>${data.error}<//>`],
            ['Started', html`<${Time} value=${data.started_at} />`],
            ['Buckets', `${data.buckets_done} of ${data.buckets_total}`],
            ['Deleted', describeTotals(data)],
          ]} />`}
      <//>
    <//>`;
}

export function RetentionPage({ query }) {
  const bucket = query.get('bucket') ?? '';
  const path = bucket ? GLOBAL + url`/buckets/${bucket}` : GLOBAL;
  const policy = useResource(path);
  const global = useResource(GLOBAL);
  const buckets = useResource('/api/v1/buckets').data?.buckets.map(({ name }) => name).filter((name) => !name.startsWith('.')) ?? [];
  return html`
    <${PageHeader} title="Retention" subtitle="When objects and history are deleted">
      <select class="form-select w-auto" name="bucket" aria-label="Bucket" value=${bucket} onChange=${(event) => (location.hash = url`#/retention?bucket=${event.target.value}`)}>
        <option value="">Global rules</option>
        ${buckets.map((name) => html`<option value=${name}>${name}</option>`)}
      </select>
      ${can('admin') && policy.data && html`
        <${DialogButton} style="btn-primary" dialog=${html`<${RuleDialog} path=${path} policy=${policy.data} />`}><${Icon} name="plus-lg" /> Add rule<//>`}
    <//>
    <${Card} title=${bucket ? `Rules of ${bucket}` : 'Global rules'} id="rules">
      <${Loaded} resource=${policy}>${(data) => html`<${Rules} path=${path} policy=${data} />`}<//>
    <//>
    <div class="columns even">
      <${Card} title="History" id="history"
        actions=${can('admin') && global.data && html`<${DialogButton} dialog=${html`<${HistoryDialog} policy=${global.data} />`}>Change<//>`}>
        <${Loaded} resource=${global}>${(data) => html`<${Facts} items=${HISTORY.map(([name, label]) => [label, data[name]])} />`}<//>
      <//>
      <${SweepCard} />
    </div>`;
}
