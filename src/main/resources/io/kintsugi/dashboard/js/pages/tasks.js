import { html, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { ActionButton, Card, ConfirmButton, Detail, DialogButton, Empty, Loaded, PageHeader, Progress, Stat, Status, Table, Time } from '../components.js';
import { CANCEL_MOVE, cancelMove } from '../objects/move.js';
import { CANCEL_RESTORE, cancelRestore } from '../objects/restores.js';
import { awaitingRebuild, current, healingObstacle } from '../safety.js';
import * as format from '../format.js';
import { GarbageDialog } from './garbage.js';
import { HealQueue, MarkLostButton, enableHealing, startSystem, useHealing } from './healing.js';
import { ObjectLink, RecentScans, ScanButton } from './scans.js';

const PAGE_SIZE = 20;

const NAMES = {
  gc: 'Garbage collection',
  expiry: 'Expiry sweep',
  node: 'Jobs of a node',
};

function controlScan({ id }, action) {
  if (action === 'pause') return request('POST', url`/admin/scan/${id}/pause`);
  if (action === 'resume') return request('POST', url`/admin/scan/${id}/resume`);
  return request('POST', url`/admin/scan/${id}/cancel`);
}

export const CANCEL_DRAIN = 'The origin takes new data again. What has been moved stays where it is.';
export const CANCEL_REBALANCE = 'What has been moved stays where it is. You can start again at any time.';

/** For each kind of task: how to `run` one of the actions that the API offers, and the consequence of a `cancel`. */
const CONTROLS = {
  scan: { run: controlScan, cancel: 'The rest of its data stays unchecked until the next scan. Damage that it has found is still repaired.' },
  heal: { run: ({ id }) => request('POST', url`/admin/heal/${id}/cancel`), cancel: 'Damage that was already found is still repaired.' },
  restripe: { run: (_, action) => request('PUT', '/admin/policy/heal', { restripe_paused: action === 'pause' }) },
  drain: { run: ({ subject }, action) => request('POST', url`/api/v1/origins/${subject}/drain`, { action }), cancel: CANCEL_DRAIN },
  rebalance: { run: (_, action) => request('POST', '/api/v1/pool/rebalance', { action }), cancel: CANCEL_REBALANCE },
  import: {
    run: ({ id }, action) => request('POST', url`/api/v1/imports/${id}/actions`, { action }),
    cancel: 'The import cannot be resumed, and forgets its credentials. The objects that were copied remain.',
  },
  restore: { run: ({ id, subject }) => cancelRestore({ bucket: subject, id: id.slice('restore/'.length) }), cancel: CANCEL_RESTORE },
  'object-move': { run: ({ id, subject }) => cancelMove({ bucket: subject, id: id.slice('object-move/'.length) }), cancel: CANCEL_MOVE },
  'tree-verification': {
    run: ({ subject }) => request('DELETE', url`/api/v1/trees/${subject}/verify`),
    cancel: 'The remaining files stay unchecked. The next verification starts from the beginning, a full interval from now.',
  },
  expiry: {
    run: (_, action) => (action === 'start' ? request('POST', '/admin/policy/retention/sweep') : request('DELETE', '/admin/policy/retention/sweep')),
    start: 'Everything that has expired under the expiry rules is deleted now instead of within the hour.',
    cancel: 'What has been deleted stays deleted. The next sweep deletes the rest.',
  },
  gc: { run: () => request('POST', '/api/v1/gc/run', {}) },
};

const ACTION_LABELS = { start: 'Run now', pause: 'Pause', resume: 'Resume', cancel: 'Cancel task' };

const taskName = ({ kind }) => NAMES[kind] ?? format.words(kind);

function taskSubject({ id, kind, subject }) {
  if (id.startsWith('auto/')) return kind === 'heal' && format.healCause(id.slice('auto/'.length));
  return id === kind || id === `${kind}/${subject}` ? subject : [id, subject].filter(Boolean).join(', ');
}

function TaskActions({ task }) {
  const controls = can('admin') && CONTROLS[task.kind];
  return controls && task.actions?.map((action) => {
    const [label, run] = [ACTION_LABELS[action], () => controls.run(task, action)];
    const title = `${format.words(action)} the ${taskName(task).toLowerCase()}?`;
    return controls[action]
      ? html`<${ConfirmButton} key=${action} label=${label} title=${title} action=${run}>${controls[action]}<//>`
      : html`<${ActionButton} key=${action} action=${run} done=${action === 'start' && `${taskName(task)} started`}>${label}<//>`;
  });
}

const HEAL_COLUMNS = [
  ['Object', (heal) => html`<${ObjectLink} item=${heal} />
    ${heal.other_objects?.map((object) => html`<div><${ObjectLink} item=${{ bucket: heal.bucket, object }} /></div>`)}
    <${Detail}>${heal.unlisted_versions > 0 && `And ${format.count(heal.unlisted_versions)} more with the same data`}<//>
    <${Detail}>${format.withoutCode(heal.reason)}<//>`, 'subject'],
  ['Status', (heal) => html`<${Status} value=${heal.status} />`],
  ['Cause', (heal) => format.healCause(heal.cause ?? 'request')],
  ['Priority', (heal) => heal.priority],
  ['Started', (heal) => html`<${Time} value=${heal.started_at ?? heal.created_at} />`],
];

/** Merges requested and automatic heals: running ones first, then the newest. */
function mergeHeals({ heals, active, automatic }) {
  const rank = (heal) => ({ Running: 0, Unrecoverable: 1, Queued: 2 })[heal.status] ?? 3;
  const time = (heal) => Date.parse(heal.started_at ?? heal.created_at) || 0;
  const running = new Set(active.map((heal) => heal.task_id));
  const tasks = [...active, ...automatic.filter((heal) => !running.has(heal.task_id))];
  return [...heals, ...tasks.filter((heal) => heal.cause !== 'request')].sort((a, b) => rank(a) - rank(b) || time(b) - time(a)).slice(0, PAGE_SIZE);
}

function Subsystem({ label, subsystem, value = subsystem?.status, children }) {
  return html`
    <${Stat} label=${label} value=${value ?? format.MISSING}>
      ${children}<${Detail}><${Advice} text=${format.withoutCode(subsystem?.error_message)} /><//>
    <//>`;
}

function AutomaticHealing({ enabled }) {
  if (!enabled) return html`<${ActionButton} action=${enableHealing} done="Automatic healing is on">Turn on healing<//>`;
  const disable = () => request('PUT', '/admin/policy/heal', { auto_heal_enabled: false });
  return html`
    <${ConfirmButton} label="Pause healing" title="Turn off automatic healing?" action=${disable} done="Automatic healing is off">
      Until you turn it on again, damage is not repaired, and drains, restripes and uploads to remote origins wait. Scans continue.
    <//>`;
}

function SystemButton({ stopped }) {
  if (stopped) return html`<${ActionButton} style="btn-default" action=${startSystem} done="Scanning and healing started">Start scans and heals<//>`;
  const stop = () => request('POST', '/admin/system/stop');
  return html`
    <${ConfirmButton} style="btn-default" label="Stop scans and heals" title="Stop scanning and healing?" action=${stop} done="Scanning and healing stopped">
      Until you start them again, damage is neither found nor repaired on any node, also after a restart. Reads and writes continue.
    <//>`;
}

function TaskProgress({ task: { id, progress } }) {
  if (!progress) return format.MISSING;
  const { done, remaining, unit, eta_seconds: eta } = progress;
  const amount = (value) => (unit === 'bytes' ? format.bytes(value) : format.plural(value, unit.slice(0, -1)));
  const bounded = done != null && remaining != null;
  const text = bounded ? `${unit === 'bytes' ? format.bytes(done) : format.count(done)} of ${amount(done + remaining)}` : done == null ? `${amount(remaining)} to do` : amount(done);
  return html`
    ${bounded && html`<${Progress} fraction=${done / (done + remaining)} label="Progress of ${id}" />`}
    <${Detail}>${text}${eta != null && `, about ${format.estimate(eta)} left`}<//>`;
}

const TASK_COLUMNS = [
  ['Task', (task) => html`
    <strong>${taskName(task)}</strong><${Detail}>${taskSubject(task)}<//><${Detail}><${Advice} text=${format.withoutCode(task.reason)} /><//>`, 'subject', taskName],
  ['State', ({ state, runs }) => html`
    <${Status} value=${state} tone=${state === 'unknown' ? 'warning' : undefined} />
    <${Detail}>${runs?.consecutive_failures > 0 && `${format.plural(runs.consecutive_failures, 'failure')} in a row`}<//>`, 'text-nowrap', 'state'],
  ['Progress', (task) => html`<${TaskProgress} task=${task} />`, 'meter'],
  ['Last success', ({ runs }) => html`<${Time} value=${runs?.last_success} fallback=${runs ? 'Not yet' : undefined} />`, '', (task) => task.runs?.last_success],
  ['Node', (task) => task.node ?? format.MISSING, '', 'node'],
  ['', (task) => html`
    ${task.kind === 'gc' && html`<${DialogButton} dialog=${html`<${GarbageDialog} />`}>Details<//>`}<${TaskActions} task=${task} />`, 'row-actions'],
];

/** Lists all background work, problems first. Idle jobs that have no control are shown on request. */
function BackgroundWork() {
  const [showIdle, setShowIdle] = useState(false);
  const [limit, setLimit] = useState(PAGE_SIZE);
  const resource = useResource('/api/v1/tasks', ['system'], 5_000);
  const rank = (task) => ({ stalled: 0, failing: 0, unknown: 1, idle: 3 })[task.state] ?? 2;
  const isQuiet = (task) => task.state === 'idle' && !task.actions?.length;
  const quiet = resource.data?.tasks.filter(isQuiet).length;
  const rows = resource.data?.tasks.filter((task) => showIdle || !isQuiet(task)).sort((a, b) => rank(a) - rank(b)) ?? [];
  const toggle = quiet > 0 && html`
    <button type="button" class="btn btn-sm btn-default" onClick=${() => setShowIdle(!showIdle)}>
      ${showIdle ? 'Hide' : 'Show'} ${format.plural(quiet, 'idle job')}
    </button>`;
  return html`
    <${Card} title="Background work" id="tasks" actions=${toggle}>
      <${Loaded} resource=${resource}>
        ${() => html`
          <${Table} rows=${rows} limit=${limit} columns=${TASK_COLUMNS} rowKey=${(task) => task.id}
            empty=${html`<${Empty} icon="check-circle" title="Nothing is running or failing" />`} />`}
      <//>
      ${rows.length > limit && html`
        <footer><button class="btn btn-sm btn-default" onClick=${() => setLimit(2 * limit)}>Show more of ${format.count(rows.length)}</button></footer>`}
    <//>`;
}

export function TasksPage() {
  const heals = useResource(`/admin/heal?limit=${PAGE_SIZE}`, ['task']);
  const healing = useHealing();
  const subsystems = current(useResource('/status/health', ['task', 'system']))?.subsystems;
  const policy = current(healing.healPolicy);
  const obstacle = healingObstacle(healing);
  const down = awaitingRebuild(healing).map(({ id }) => id);
  return html`
    <${PageHeader} title="Tasks" subtitle="Scans, heals and all other background work">
      ${can('admin') && current(healing.status) && html`<${SystemButton} stopped=${obstacle === 'stopped'} />`}
      <${ScanButton} />
    <//>
    <div class="stats">
      <${Subsystem} label="Scanner" subsystem=${subsystems?.scanner} />
      <${Subsystem} label="Healer" subsystem=${subsystems?.heal} value=${obstacle && format.words(obstacle)}>
        ${can('admin') && policy && obstacle !== 'stopped' && html`
          <div class="actions">
            <${AutomaticHealing} enabled=${policy.auto_heal_enabled} />
            ${!obstacle && down.length > 0 && html`<${MarkLostButton} ids=${down} />`}
          </div>`}
      <//>
      <${HealQueue} healing=${healing} />
    </div>
    <${BackgroundWork} />
    <${RecentScans} />
    <${Card} title="Recent heals and moves" id="heals">
      <${Loaded} resource=${heals}>
        ${(data) => html`
          <${Table} rows=${mergeHeals(data)} columns=${HEAL_COLUMNS} rowKey=${(heal) => heal.heal_request_id ?? heal.task_id}
            empty=${html`<${Empty} icon="bandaid" title="Nothing has needed healing" />`} />`}
      <//>
    <//>`;
}
