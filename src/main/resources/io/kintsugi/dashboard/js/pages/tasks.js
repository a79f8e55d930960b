import { html, useRef, useState } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { ActionButton, Card, Detail, Dialog, DialogButton, Empty, Field, FormDialog, Icon, Loaded, PageHeader, Progress, Stat, Status, Table, Time } from '../components.js';
import * as format from '../format.js';

const PAGE_SIZE = 20;
const CAUSES = { backfill: 'Outage', trim: 'Excess copy', replace: 'Replaced origin', removed: 'Removed origin' };
const SCAN_MODES = [
  ['Quick', 'Quick: names and sizes'],
  ['Normal', 'Normal: also headers and footers'],
  ['Deep', 'Deep: every block'],
];

const SCAN_STRATEGIES = {
  Full: {
    label: 'Full: everything',
    fields: () => html`<${Field} key="buckets" name="buckets" label="Buckets" placeholder="All buckets" help="Separate names with commas." />`,
    parameters: ({ buckets }) => ({ scope: { buckets: format.list(buckets) } }),
  },
  Incremental: {
    label: 'Incremental: recent writes',
    fields: () => html`<${Field} key="since" name="since" label="Written since" required value="24h" help="A duration such as 24h, or a time such as 2026-01-15T10:30:00Z." />`,
    parameters: ({ since }) => ({ since }),
  },
  Smart: {
    label: 'Smart: a sample where damage is likely',
    fields: () => html`
      <${Field} key="rate" name="sample_rate" label="Sample rate" type="number" min="0" max="1" step="any" required value="0.1" help="Above 0 and at most 1." />
      <${Field} key="favor" name="favor_unscanned" label="Prefer data that was never scanned" type="checkbox" value=${true} />`,
    parameters: ({ sample_rate, favor_unscanned }) => ({ sample_rate, favor_unscanned }),
  },
  Targeted: {
    label: 'Targeted: an object or prefix',
    fields: () => html`
      <${Field} key="bucket" name="bucket" label="Bucket" required />
      <${Field} key="prefix" name="prefix" label="Key or prefix" placeholder="The whole bucket" />`,
    parameters: ({ bucket, prefix }) => ({ targets: [prefix ? { bucket, prefix } : { bucket }] }),
  },
};

function ScanDialog() {
  const [type, setType] = useState('Full');
  const strategy = SCAN_STRATEGIES[type];
  const types = Object.entries(SCAN_STRATEGIES).map(([name, { label }]) => [name, label]);
  const start = (values) =>
    request('POST', '/admin/scan/start', { strategy: { type, mode: values.mode, ...strategy.parameters(values) } });
  return html`
    <${FormDialog} title="Start a scan" submitLabel="Start scan" done="Scan started" onSubmit=${start}>
      <${Field} name="type" label="What to scan" options=${types} value="Full" onChange=${(event) => setType(event.target.value)} />
      <${Field} name="mode" label="What to check" options=${SCAN_MODES} value="Deep" />
      ${strategy.fields()}
    <//>`;
}

export function ScanButton() {
  const dialog = html`<${ScanDialog} />`;
  return can('admin') && html`<${DialogButton} style="btn-primary" dialog=${dialog}><${Icon} name="search" /> Scan now<//>`;
}

/**
 * Shows the heal backlog. Progress and the remaining time are measured from the moment this page
 * first saw the backlog.
 */
export function HealProgress() {
  const { data, error } = useResource('/admin/heal/queue', ['task'], 5_000);
  const start = useRef();
  const queue = error ? undefined : data;
  if (!queue) return html`<${Stat} label="Heal queue" value=${format.MISSING} />`;
  const open = queue.queued + queue.waiting + queue.running;
  const unrecoverable = queue.unrecoverable > 0 && html`<${Status} tone="danger">${format.count(queue.unrecoverable)} unrecoverable<//>`;
  if (!open) {
    start.current = undefined;
    return html`
      <${Stat} label="Heal queue" value="Empty">
        ${unrecoverable || html`<${Detail}>${format.plural(queue.completed, 'heal')} completed<//>`}
      <//>`;
  }
  start.current ??= { completed: queue.completed };
  const done = queue.completed - start.current.completed;
  // Time spent waiting before the first heal would distort the rate.
  if (done <= 0) start.current.millis = Date.now();
  const remaining = done > 0 && `about ${format.duration(Math.ceil((open * (Date.now() - start.current.millis)) / done / 1000))} left`;
  return html`
    <${Stat} label="Heal queue" value=${format.plural(open, 'segment')}>
      <${Progress} fraction=${done / (done + open)} label="Heal progress" />
      <${Detail}>${remaining ? `${format.count(done)} done, ${remaining}` : queue.running ? 'Healing' : 'Waiting to start'}<//>
      ${unrecoverable}
    <//>`;
}

const ObjectLink = ({ item }) =>
  item.bucket && item.object
    ? html`<a class="name" href=${url`#/buckets?bucket=${item.bucket}&key=${item.object}`}>${item.bucket}/${item.object}</a>`
    : item.object || format.MISSING;

function IssuesDialog({ scanId }) {
  const [after, setAfter] = useState();
  const path = url`/admin/scan/${scanId}/status` + (after ? url`?issues_after=${after}` : '');
  const columns = [
    ['Object', (issue) => html`<${ObjectLink} item=${issue} /><${Detail}>${issue.description}<//>`],
    ['Issue', (issue) => format.words(issue.issue_type), 'text-nowrap'],
    ['Severity', (issue) => html`<${Status} value=${issue.severity} />`],
  ];
  return html`
    <${Dialog} title="Issues found by ${scanId}" wide>
      <${Loaded} resource=${useResource(path, [], 0)}>
        ${(scan) => html`
          <${Table} rows=${scan.issues} columns=${columns} empty=${html`<${Empty} title="No more issues" />`} />
          ${scan.issues_next && html`<footer><button class="btn btn-default" onClick=${() => setAfter(scan.issues_next)}>Next page</button></footer>`}`}
      <//>
    <//>`;
}

function ScanProgress({ scan: { progress, status, warning, reason } }) {
  const remaining = status === 'Scanning' && progress.estimated_remaining_seconds != null;
  return html`
    <${Progress} fraction=${progress.completion_percentage / 100} label="Scan progress" tone=${status === 'Completed' ? 'success' : 'accent'} />
    <${Detail}>
      ${format.count(progress.objects_scanned)} of ${format.plural(progress.objects_total, 'object')},${' '}
      ${remaining ? `about ${format.duration(progress.estimated_remaining_seconds)} left` : format.duration(progress.elapsed_seconds)}
    <//>
    <${Detail}>${warning ?? reason}<//>`;
}

function ScanActions({ scan }) {
  const actions = { Started: ['pause', 'cancel'], Scanning: ['pause', 'cancel'], Paused: ['resume', 'cancel'] }[scan.status];
  return can('admin') && actions?.map((action) => html`
    <${ActionButton} action=${() => request('POST', url`/admin/scan/${scan.scan_id}/${action}`)}>${format.words(action)}<//>`);
}

const SCAN_COLUMNS = [
  ['Scan', (scan) => html`<strong>${scan.scan_id}</strong><${Detail}>${scan.mode}<//>`, 'text-nowrap'],
  ['Status', (scan) => html`<${Status} value=${scan.status} />`],
  ['Progress', (scan) => html`<${ScanProgress} scan=${scan} />`, 'meter'],
  ['Issues', ({ scan_id: id, progress: { issues_detected: issues } }) =>
    issues ? html`<${DialogButton} dialog=${html`<${IssuesDialog} scanId=${id} />`}>${format.plural(issues, 'issue')}<//>` : 'None'],
  ['Started', (scan) => html`<${Time} value=${scan.created_at} />`],
  ['', (scan) => html`<${ScanActions} scan=${scan} />`, 'row-actions'],
];

const HEAL_COLUMNS = [
  ['Object', (heal) => html`<${ObjectLink} item=${heal} /><${Detail}>${heal.reason}<//>`],
  ['Status', (heal) => html`<${Status} value=${heal.status} />`],
  ['Cause', (heal) => CAUSES[heal.cause] ?? format.words(heal.cause ?? 'request')],
  ['Priority', (heal) => heal.priority],
  ['Started', (heal) => html`<${Time} value=${heal.started_at ?? heal.created_at} />`],
  ['', ({ heal_request_id: id, status }) => can('admin') && id && ['Queued', 'Running'].includes(status) &&
    html`<${ActionButton} action=${() => request('POST', url`/admin/heal/${id}/cancel`)}>Cancel<//>`, 'row-actions'],
];

/** Merges requested and automatic heals: running ones first, then the newest. */
function mergeHeals({ heals, active, automatic }) {
  const rank = (heal) => ({ Running: 0, Unrecoverable: 1, Queued: 2 })[heal.status] ?? 3;
  const time = (heal) => Date.parse(heal.started_at ?? heal.created_at) || 0;
  const running = new Set(active.map((heal) => heal.task_id));
  const tasks = [...active, ...automatic.filter((heal) => !running.has(heal.task_id))];
  return [...heals, ...tasks.filter((heal) => heal.cause !== 'request')].sort((a, b) => rank(a) - rank(b) || time(b) - time(a)).slice(0, PAGE_SIZE);
}

function Subsystem({ label, subsystem }) {
  return html`
    <${Stat} label=${label} value=${subsystem?.status ?? format.MISSING}><${Detail}>${subsystem?.error_message}<//><//>`;
}

function TaskProgress({ task: { id, progress } }) {
  if (!progress) return format.MISSING;
  const { done, remaining, unit, eta_seconds: eta } = progress;
  const amount = (value) => (unit === 'bytes' ? format.bytes(value) : format.plural(value, unit.slice(0, -1)));
  const bounded = done != null && remaining != null;
  const text = bounded ? `${format.count(done)} of ${amount(done + remaining)}` : done == null ? `${amount(remaining)} queued` : amount(done);
  return html`
    ${bounded && html`<${Progress} fraction=${done / (done + remaining)} label="Progress of ${id}" />`}
    <${Detail}>${text}${eta != null && `, about ${format.duration(eta)} left`}<//>`;
}

const TASK_COLUMNS = [
  ['Task', ({ id, subject, reason }) => html`
    <strong>${id}</strong><${Detail}>${subject && !id.endsWith(`/${subject}`) && subject}<//><${Detail}>${reason}<//>`],
  ['State', ({ state, runs }) => html`
    <${Status} value=${state} tone=${state === 'unknown' ? 'warning' : undefined} />
    <${Detail}>${runs?.consecutive_failures > 0 && `${format.plural(runs.consecutive_failures, 'failure')} in a row`}<//>`, 'text-nowrap'],
  ['Progress', (task) => html`<${TaskProgress} task=${task} />`, 'meter'],
  ['Last success', ({ runs }) => html`<${Time} value=${runs?.last_success} fallback=${runs ? 'Not yet' : undefined} />`],
  ['Node', (task) => task.node ?? format.MISSING, 'text-nowrap'],
];

/** Lists all background work, problems first. Idle jobs are shown on request. */
function BackgroundWork() {
  const [showIdle, setShowIdle] = useState(false);
  const resource = useResource('/api/v1/tasks', [], 5_000);
  const rank = (task) => ({ stalled: 0, failing: 0, unknown: 1, idle: 3 })[task.state] ?? 2;
  const idle = resource.data?.tasks.filter((task) => task.state === 'idle').length;
  const toggle = idle > 0 && html`
    <button type="button" class="btn btn-sm btn-default" onClick=${() => setShowIdle(!showIdle)}>
      ${showIdle ? 'Hide' : 'Show'} ${format.plural(idle, 'idle job')}
    </button>`;
  return html`
    <${Card} title="Background work" id="tasks" actions=${toggle}>
      <${Loaded} resource=${resource}>
        ${({ tasks }) => html`
          <${Table} rows=${tasks.filter((task) => showIdle || task.state !== 'idle').sort((a, b) => rank(a) - rank(b))}
            columns=${TASK_COLUMNS} rowKey=${(task) => task.id} empty=${html`<${Empty} icon="check-circle" title="Nothing is running or failing" />`} />`}
      <//>
    <//>`;
}

export function TasksPage() {
  const scans = useResource(`/admin/scan?limit=${PAGE_SIZE / 2}`, ['task']);
  const heals = useResource(`/admin/heal?limit=${PAGE_SIZE}`, ['task']);
  const subsystems = useResource('/status/health', ['task', 'system']).data?.subsystems;
  return html`
    <${PageHeader} title="Tasks" subtitle="Scans, heals and all other background work"><${ScanButton} /><//>
    <div class="stats">
      <${Subsystem} label="Scanner" subsystem=${subsystems?.scanner} />
      <${Subsystem} label="Healer" subsystem=${subsystems?.heal} />
      <${HealProgress} />
    </div>
    <${BackgroundWork} />
    <${Card} title="Recent scans" id="scans">
      <${Loaded} resource=${scans}>
        ${(data) => html`
          <${Table} rows=${data.scans} columns=${SCAN_COLUMNS} rowKey=${(scan) => scan.scan_id}
            empty=${html`<${Empty} icon="search" title="No scans yet">Scans run on the schedule set under <a href="#/policies">Policies</a>.<//>`} />`}
      <//>
    <//>
    <${Card} title="Recent heals" id="heals">
      <${Loaded} resource=${heals}>
        ${(data) => html`
          <${Table} rows=${mergeHeals(data)} columns=${HEAL_COLUMNS} rowKey=${(heal) => heal.heal_request_id ?? heal.task_id}
            empty=${html`<${Empty} icon="bandaid" title="Nothing has needed healing" />`} />`}
      <//>
    <//>`;
}
