import { html, useState } from '../lib.js';
import { can, fieldError, request, url, useResource } from '../api.js';
import {
  ActionButton, Card, ConfirmButton, Detail, Dialog, DialogButton, Empty, Facts, Field, Form, Loaded, PageHeader, Status, Table, Time,
  closeDialog, toast, reveal,
} from '../components.js';
import { parseIfEdited, replaceEntry, textIfEdited } from '../edits.js';
import * as format from '../format.js';
import { MoveEstimate, TransitionFields, Warnings, describeMove, describeTransition, readTransitions } from './transitions.js';

const MAX_EXAMPLES = 5;
const AGES = [['expire_after', 'Objects'], ['noncurrent_after', 'Old versions'], ['abort_uploads_after', 'Unfinished uploads']];
const HISTORY = [['finished_tasks', 'Finished tasks'], ['alerts', 'Resolved alerts'], ['audit', 'Audit entries'], ['metrics', 'Metrics']];

/** The calls for the global policy. */
const GLOBAL = {
  load: () => request('GET', '/admin/policy/retention'),
  preview: (change) => request('POST', '/admin/policy/retention/dry-run', change),
  save: (change) => request('PUT', '/admin/policy/retention', change),
};

/** The calls for a bucket's own rules, which S3 clients see as its lifecycle configuration. */
const scopeOf = (bucket) => ({
  load: () => request('GET', url`/admin/policy/retention/buckets/${bucket}`),
  preview: (change) => request('POST', url`/admin/policy/retention/buckets/${bucket}/dry-run`, change),
  save: (change) => request('PUT', url`/admin/policy/retention/buckets/${bucket}`, change),
});

function describeTotals(sweep) {
  const totals = Object.entries(sweep.expired).filter(([, total]) => total.count > 0);
  const describe = ([kind, { count, bytes }]) => `${format.words(kind)}: ${format.count(count)}${bytes ? ` (${format.bytes(bytes)})` : ''}`;
  return totals.map(describe).join(', ') || 'Nothing';
}

const Preview = ({ sweep }) => html`
  <div class="full alert alert-warning" id="preview" role="status" ref=${reveal}>
    <strong>The next sweep would delete</strong>
    <div>${describeTotals(sweep)}</div>
    ${sweep.state !== 'completed' && html`<div>The preview is incomplete, so more may be deleted or moved. ${sweep.error}</div>`}
    ${sweep.examples.slice(0, MAX_EXAMPLES).map((item) => html`<${Detail}>${item.bucket}/${item.key}<//>`)}
    ${sweep.moves.count > 0 && html`<div class="mt-2"><strong>It would move</strong></div><${MoveEstimate} moves=${sweep.moves} />`}
    ${sweep.warnings.map((text) => html`<div class="mt-2">${text}</div>`)}
  </div>`;

/**
 * Offers to save a change only after its dry run, which an edit of a field or of the policy makes void.
 *
 * @param toChange is given the form's values and the latest policy
 */
function ChangeDialog({ title, scope, toChange, children }) {
  const [preview, setPreview] = useState();
  async function submit(values, action) {
    const policy = await scope.load();
    const change = { version: policy.version, ...toChange(values, policy) };
    if (action === 'save' && JSON.stringify(change) === JSON.stringify(preview.change)) {
      await scope.save(change);
      closeDialog();
      toast('Saved');
    } else {
      setPreview({ change, sweep: await scope.preview(change) });
      if (action === 'save') throw new Error('Someone else has changed the rules. The preview now includes that; check it and save again.');
    }
  }
  const actions = html`
    ${preview && html`<button class="btn btn-danger" value="save">Save</button>`}
    <button type="button" class="btn btn-default" onClick=${closeDialog}>Cancel</button>`;
  return html`
    <${Dialog} title=${title}>
      <div onInput=${() => setPreview(undefined)}>
        <${Form} submitLabel="Preview" onSubmit=${submit} extraActions=${actions}>
          ${children}
          ${preview && html`<${Preview} sweep=${preview.sweep} />`}
        <//>
      </div>
    <//>`;
}

function requireAction(rule) {
  if (rule.enabled && !AGES.some(([name]) => rule[name]) && !rule.expire_at && !(rule.keep_noncurrent > 0) && !rule.remove_delete_markers
    && !rule.transitions.length) {
    throw fieldError('expire_after', 'This rule would delete nothing. Enter an age here, or for old versions or unfinished uploads, or add a transition.');
  }
  return rule;
}

function parseTags(text) {
  try {
    return format.pairs(text);
  } catch (error) {
    throw fieldError('tags', error.message);
  }
}

function RuleDialog({ scope, original }) {
  const rule = original ?? { enabled: true };
  const { tags, larger_than: larger, smaller_than: smaller } = rule.filter ?? {};
  const size = (bytes) => (bytes === undefined ? '' : format.bytes(bytes));
  const date = rule.expire_at?.slice(0, 10);
  const toRule = (values) => requireAction({
    id: textIfEdited(values.id, rule.id),
    enabled: values.enabled,
    prefix: textIfEdited(values.prefix, rule.prefix),
    ...Object.fromEntries(AGES.map(([name]) => [name, parseIfEdited(values[name], rule[name], rule[name])])),
    expire_at: parseIfEdited(values.expire_at, date, rule.expire_at, (day) => `${day}T00:00:00Z`),
    keep_noncurrent: values.keep_noncurrent,
    remove_delete_markers: values.remove_delete_markers,
    transitions: readTransitions(values, rule.transitions),
    filter: {
      tags: parseIfEdited(values.tags, format.pairText(tags), tags, parseTags),
      larger_than: parseIfEdited(values.larger_than, size(larger), larger),
      smaller_than: parseIfEdited(values.smaller_than, size(smaller), smaller),
    },
  });
  const age = (name, label) => html`<${Field} half name=${name} label=${label} value=${rule[name]} placeholder="Never; for example 30d" />`;
  return html`
    <${ChangeDialog} title=${original ? `Rule ${rule.id}` : 'Add a rule'} scope=${scope}
      toChange=${(values, { rules }) => ({ rules: replaceEntry(rules, original, toRule(values)) })}>
      ${scope === GLOBAL && html`<p class="full">This rule applies to <strong>every bucket</strong> that has no rules of its own, including future ones.</p>`}
      <${Field} half name="id" label="Name" required value=${rule.id} />
      <${Field} half name="prefix" label="Keys that start with" value=${rule.prefix} placeholder="Every key" />
      ${age('expire_after', 'Delete objects after')}
      ${age('abort_uploads_after', 'Abort unfinished uploads after')}
      <${Field} half name="noncurrent_after" label="Delete old versions after" value=${rule.noncurrent_after} placeholder="For example 30d" />
      <${Field} half name="keep_noncurrent" label="But keep the newest" type="number" min="0" max="100" value=${rule.keep_noncurrent || ''}
        placeholder="0 old versions" help="Without an age, all others are deleted." />
      <${TransitionFields} transitions=${rule.transitions} />
      <details class="full more-fields" open=${Boolean(rule.filter || date)}>
        <summary>Tags, sizes and a fixed date</summary>
        <div class="fields">
          <${Field} name="tags" param="filter" label="Only objects with these tags" value=${format.pairText(tags)} placeholder="key=value, key=value" />
          <${Field} half name="larger_than" label="Only larger than" value=${size(larger)} placeholder="For example 1 MB" />
          <${Field} half name="smaller_than" label="Only smaller than" value=${size(smaller)} placeholder="For example 5 GB" />
          <${Field} name="expire_at" type="date" label="Delete objects of any age from this day (UTC)" value=${date} />
        </div>
      </details>
      <${Field} name="remove_delete_markers" label="Remove delete markers that hide nothing" type="checkbox" value=${rule.remove_delete_markers} />
      <${Field} name="enabled" label="Enabled" type="checkbox" value=${rule.enabled} />
    <//>`;
}

const RemoveRuleDialog = ({ scope, rule }) => html`
  <${ChangeDialog} title="Remove the rule ${rule.id}?" scope=${scope} toChange=${(_, { rules }) => ({ rules: replaceEntry(rules, rule) })}>
    <p class="full">The global rules apply to every bucket that has no rules of its own.</p>
  <//>`;

const HistoryDialog = ({ policy }) => html`
  <${ChangeDialog} title="Keep history for" scope=${GLOBAL}
    toChange=${(values) => Object.fromEntries(HISTORY.map(([name]) => [name, parseIfEdited(values[name], policy[name], undefined)]))}>
    ${HISTORY.map(([name, label]) => html`<${Field} half name=${name} label=${label} required value=${policy[name]} />`)}
    <p class="full detail">The preview does not count metrics.</p>
  <//>`;

function describeRule(rule) {
  return [
    ...AGES.filter(([name]) => rule[name]).map(([name, label]) => `${label} after ${rule[name]}`),
    rule.keep_noncurrent > 0 && (rule.noncurrent_after
      ? `Keeps ${format.plural(rule.keep_noncurrent, 'old version')}`
      : `Old versions beyond the newest ${rule.keep_noncurrent}`),
    rule.remove_delete_markers && 'Delete markers',
    rule.expire_at && `Objects from ${rule.expire_at}`,
    ...(rule.transitions ?? []).map(describeTransition),
    ...Object.entries(rule.filter?.tags ?? {}).map(([key, value]) => `Only with the tag ${key}=${value}`),
    rule.filter?.larger_than !== undefined && `Only above ${format.bytes(rule.filter.larger_than)}`,
    rule.filter?.smaller_than !== undefined && `Only below ${format.bytes(rule.filter.smaller_than)}`,
  ].filter(Boolean).map((line) => html`<div>${line}</div>`);
}

function RulesCard({ title, scope, policy, editable, empty }) {
  const actions = (rule) => html`
    <${DialogButton} dialog=${html`<${RuleDialog} scope=${scope} original=${rule} />`}>Edit<//>
    <${DialogButton} dialog=${html`<${RemoveRuleDialog} scope=${scope} rule=${rule} />`}>Remove<//>`;
  const columns = [
    ['Rule', (rule) => html`<strong>${rule.id}</strong>`, 'wraps', 'id'],
    ['Prefix', (rule) => (rule.prefix ? html`<code>${rule.prefix}</code>` : 'Every key'), 'wraps', 'prefix'],
    ['Deletes or moves', describeRule, 'wraps'],
    ['State', (rule) => html`<${Status} value=${rule.enabled ? 'enabled' : 'disabled'} />`],
    ...(editable ? [['', actions, 'row-actions']] : []),
  ];
  return html`
    <${Card} title=${title} id="rules" actions=${editable && html`<${DialogButton} dialog=${html`<${RuleDialog} scope=${scope} />`}>Add rule<//>`}>
      <${Loaded} resource=${policy}>
        ${({ rules, warnings }) => html`
          <${Warnings} warnings=${warnings} />
          <${Table} rows=${rules} columns=${columns} rowKey=${(rule) => rule.id}
            empty=${html`<${Empty} icon="hourglass-split" title="No rules">${empty}<//>`} />`}
      <//>
    <//>`;
}

/** The tab of a bucket's settings. */
export function LifecycleTab({ settings: { name, bucket, has_lifecycle_rules: expires }, allows }) {
  const policy = useResource(url`/admin/policy/retention/buckets/${name}`);
  const global = can('monitoring:read') ? html`<a href="#/expiry">global rules</a>` : 'global rules';
  const empty = expires === false ? 'Nothing expires in this bucket.' : html`The ${global} apply. A rule of its own replaces all of them.`;
  return html`
    <${RulesCard} title="Lifecycle rules" scope=${scopeOf(name)} policy=${policy} editable=${allows('PutLifecycleConfiguration')} empty=${empty} />
    <p class="detail">
      Rules are applied every hour, and never delete a locked version.
      ${bucket.versioning === 'Enabled' && ' In this versioned bucket, a deleted object becomes an old version.'}
    </p>`;
}

const startSweep = () => request('POST', '/admin/policy/retention/sweep');
const cancelSweep = () => request('DELETE', '/admin/policy/retention/sweep');

function SweepCard() {
  const sweep = useResource('/admin/policy/retention/sweep', [], 3_000);
  const action = sweep.data?.state === 'running'
    ? html`<${ActionButton} action=${cancelSweep} done="Sweep cancelled">Cancel<//>`
    : html`
      <${ConfirmButton} label="Sweep now" title="Start a sweep?" action=${startSweep} done="Sweep started">
        Everything that has expired is deleted, and due transitions start, now instead of within the next hour.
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
            ...(data.moves.count ? [['Set moving', data.moves.classes.map((move) => html`<div>${describeMove(move)}</div>`)]] : []),
            ...(data.warnings.length ? [['Warnings', data.warnings.map((text) => html`<div>${text}</div>`)]] : []),
          ]} />`}
      <//>
    <//>`;
}

const confirmDate = () => request('POST', '/admin/policy/retention/clock/confirm');

/** Appears only while the date is at least a minute ahead of the trusted time. */
function ClockCard() {
  const clock = useResource('/admin/policy/retention/clock', [], 10_000).data;
  if (!(clock?.unconfirmed_seconds >= 60)) return null;
  const action = html`<${ActionButton} action=${confirmDate} done="Date confirmed">Confirm the date<//>`;
  return html`
    <${Card} title="The date is not confirmed" id="clock" actions=${can('admin') && action}>
      <${Facts} items=${[
        ['Date', html`${new Date(clock.date).toLocaleString()}<${Detail}>The clock has jumped, or the store was switched off.<//>`],
        ['Trusted time', html`${new Date(clock.trusted_time).toLocaleString()}<${Detail}>Data expires and locks end by this time.<//>`],
      ]} />
    <//>`;
}

export function ExpiryPage() {
  const policy = useResource('/admin/policy/retention');
  const changeHistory = html`<${DialogButton} dialog=${html`<${HistoryDialog} policy=${policy.data} />`}>Change<//>`;
  return html`
    <${PageHeader} title="Expiry" subtitle="When objects and history are deleted" />
    <${ClockCard} />
    <${RulesCard} title="Rules for buckets without lifecycle rules" scope=${GLOBAL} policy=${policy} editable=${can('admin')}
      empty=${html`Objects expire only by the lifecycle rules in the settings of their <a href="#/buckets">bucket</a>.`} />
    <div class="columns even">
      <${Card} title="History" id="history" actions=${can('admin') && policy.data && changeHistory}>
        <${Loaded} resource=${policy}>${(data) => html`<${Facts} items=${HISTORY.map(([name, label]) => [label, data[name]])} />`}<//>
      <//>
      <${SweepCard} />
    </div>`;
}
