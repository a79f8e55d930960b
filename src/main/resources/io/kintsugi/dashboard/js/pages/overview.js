import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { connection, recentEvents } from '../events.js';
import { ActionButton, Card, Detail, Empty, Icon, Loaded, PageHeader, Progress, Stat, Status, Table, Time, toneOf } from '../components.js';
import { assessSafety, countObjects, withServices } from '../safety.js';
import * as format from '../format.js';
import { AlertList, OPEN_ALERTS } from './alerts.js';
import { HealProgress, ScanButton } from './tasks.js';

const CLUSTER_KEY = '/admin/cluster-key';
const MAX_ALERTS = 4;
const MAX_EVENTS = 6;
const OLD_REPORT_MILLIS = 60_000;
const HEAL_OUTCOMES = { healthy: 'Verified, no damage', interrupted: 'Heal requeued', retry: 'Heal failed, will retry', unrecoverable: 'Cannot be healed' };
const VERDICT_ICONS = { success: 'shield-check', warning: 'shield-exclamation', danger: 'shield-x', info: 'inbox', secondary: 'question-circle' };

function Verdict({ durability, health }) {
  const safety = assessSafety(durability, connection.use() !== 'disconnected');
  const { tone, headline, detail } = withServices(safety, health.data?.components?.services);
  const old = Date.now() - Date.parse(durability.data?.at) > OLD_REPORT_MILLIS;
  return html`
    <section class="verdict tone-${tone}" id="verdict" role="status">
      <${Icon} name=${VERDICT_ICONS[tone]} />
      <div><h2>${headline}</h2><p>${detail}${old && html` Counted <${Time} value=${durability.data.at} />.`}</p></div>
    </section>`;
}

/** Shows the room in the layout that holds the most data, and lists the other layouts. */
function Capacity({ capacity }) {
  const [main, ...others] = capacity?.layouts ?? [];
  if (!main) return html`<${Stat} label="Usable space" value=${format.MISSING} />`;
  const room = (layout) => (layout.usable_bytes == null ? 'No known limit' : format.bytes(layout.usable_bytes));
  const limited = main.capacity_bytes != null;
  const used = main.capacity_bytes ? Math.max(0, 1 - main.usable_bytes / main.capacity_bytes) : 1;
  const wasteful = limited && main.limited_by.length > 0 && main.unusable_bytes > main.usable_bytes / 10;
  return html`
    <${Stat} label="Usable space" value=${room(main)}>
      ${limited && html`<${Progress} fraction=${used} label="Used space" tone=${used >= 0.95 ? 'danger' : used >= 0.8 ? 'warning' : 'accent'} />`}
      <${Detail}>${limited && `${Math.round(100 * used)}% full `}as ${main.layout}${wasteful && `, limited by ${main.limited_by.join(', ')}`}<//>
      <${Detail}>${others.map((layout) => `${room(layout)} as ${layout.layout}`).join(', ')}<//>
    <//>`;
}

function OriginSummary({ origins }) {
  if (!origins) return html`<${Stat} label="Healthy origins" value=${format.MISSING} />`;
  const healthy = origins.filter((origin) => origin.health === 'healthy').length;
  return html`
    <${Stat} label="Healthy origins" value="${healthy} of ${origins.length}">
      <div class="cells" aria-hidden="true">
        ${origins.map((origin) => html`<span class="tone-${toneOf(origin.health)}" title="${origin.id}: ${origin.health}"></span>`)}
      </div>
      <${Detail}><a href="#/origins">Manage origins</a><//>
    <//>`;
}

export function Tolerance({ bucket }) {
  if (!bucket?.objects) return html`<span class="detail">No objects</span>`;
  const { survives_losses: survives, layout } = bucket;
  const { unreadable, reduced } = countObjects(bucket);
  const tone = survives < 1 ? 'danger' : reduced ? 'warning' : 'success';
  return html`
    <${Status} tone=${tone}>${unreadable ? `${format.count(unreadable)} unreadable` : format.plural(survives, 'loss', 'losses')}<//>
    <${Detail}>${reduced > 0 && `${format.count(reduced)} degraded`}<//>`;
}

export const layoutName = ({ k, m }) => `${k}+${m}`;

const BUCKET_COLUMNS = [
  ['Bucket', (row) => html`<a class="name" href=${url`#/buckets?bucket=${row.bucket}`}>${row.bucket}</a>`],
  ['Layout', (row) => html`${layoutName(row.layout)}<${Detail}>${!row.unreachable_origins?.length && row.warning}<//>`],
  ['Objects', (row) => format.count(row.objects), 'number'],
  ['Size', (row) => format.bytes(row.bytes), 'number'],
  ['Survives', (row) => html`<${Tolerance} bucket=${row} />`],
  ['Verified', (row) => html`<${Time} value=${row.oldest_verified} fallback=${row.objects ? 'Not yet' : format.MISSING} />`],
];

/** Returns the tone, title and subject of an event. */
function describe({ type, data }) {
  const object = data.bucket && `${data.bucket}/${data.object}`;
  if (type === 'alert') {
    if (data.state === 'resolved') return ['success', 'Alert resolved', data.title];
    return [toneOf(data.severity), data.acknowledged ? 'Alert acknowledged' : 'Alert', data.title];
  }
  switch (data.event) {
    case 'issue_found':
      return [data.severity === 'Critical' ? 'danger' : 'warning', format.words(data.issue_type), object];
    case 'heal_ended':
      if (data.outcome !== 'healed') return [toneOf(data.outcome), HEAL_OUTCOMES[data.outcome] ?? 'Heal ended', object];
      return ['success', `Healed ${format.plural(data.shards_repaired, 'shard')}`, object];
    case 'scan_ended':
      return [toneOf(data.status), `Scan ${data.status.toLowerCase()}`, `${data.scan_id} found ${format.plural(data.issues_detected, 'issue')}`];
    case 'origin_changed':
      return [toneOf(data.health), `Origin ${data.origin} is ${data.health}`, data.reason];
    case 'node_changed':
      return [data.reachable ? 'success' : 'danger', `Node ${data.node} is ${data.reachable ? 'reachable' : 'unreachable'}`];
    case 'events_omitted':
      return ['secondary', `${format.plural(data.count, 'more event')}`, format.words(data.omitted)];
    default:
      return ['info', format.words(data.event), object ?? data.reason ?? data.origin];
  }
}

function Activity() {
  const events = recentEvents.use().slice(0, MAX_EVENTS);
  if (!events.length) {
    return html`<${Empty} icon="activity" title="No events yet">Damage, heals and origin changes appear here as they happen.<//>`;
  }
  return html`
    <ul class="feed">
      ${events.map((event) => {
        const [tone, title, subject] = describe(event);
        return html`
          <li class="tone-${tone}">
            <div><strong>${title}</strong><${Detail}>${subject}<//></div>
            <time class="detail" datetime=${event.timestamp}>${new Date(event.timestamp).toLocaleTimeString('en-GB')}</time>
          </li>`;
      })}
    </ul>`;
}

const componentName = (name) => ({ gc: 'Garbage collection', scst: 'SCST', vtl: 'VTL' })[name] ?? format.words(name);

function Components({ health }) {
  return html`
    <${Loaded} resource=${health}>
      ${({ components = {} }) => {
        const entries = Object.entries(components);
        const failing = entries.filter(([, part]) => part.status !== 'healthy' && part.message);
        return html`
          <div class="card-body">
            <div class="d-flex flex-wrap gap-2">
              ${entries.map(([name, part]) => html`
                <${Status} value=${part.status}>${componentName(name)}${part.status !== 'healthy' && `: ${part.status}`}<//>`)}
            </div>
            ${failing.map(([name, part]) => html`<div class="detail mt-2">${componentName(name)}: ${part.message}</div>`)}
          </div>`;
      }}
    <//>`;
}

function KeyReminder() {
  const { data: key } = useResource(CLUSTER_KEY, ['system']);
  return key?.copy_confirmed === false && html`
    <div class="alert alert-warning d-flex flex-wrap align-items-center gap-3" id="key-reminder" role="note">
      <div class="text-break me-auto">
        <strong>Keep a copy of the cluster key.</strong> Nothing can be recovered without it.<br />
        Copy <code>${key.file}</code> from ${key.node} to a safe place away from that machine.
      </div>
      ${can('admin') && html`
        <${ActionButton} action=${() => request('POST', `${CLUSTER_KEY}/confirm`, {})} done="The copy of the cluster key is confirmed">I have a copy<//>`}
    </div>`;
}

export function OverviewPage() {
  const durability = useResource('/api/v1/durability', ['task', 'storage', 'system'], 5_000);
  const health = useResource('/api/v1/health', ['system', 'storage']);
  const originList = useResource('/api/v1/origins', ['storage']);
  const origins = originList.error ? undefined : originList.data?.origins;
  const capacity = useResource('/api/v1/pool/capacity', ['storage']);
  const alerts = useResource(OPEN_ALERTS, ['alert']);
  return html`
    <${PageHeader} title="Overview" subtitle="Data safety, capacity and alerts at a glance"><${ScanButton} /><//>
    <${Verdict} durability=${durability} health=${health} />
    <${KeyReminder} />
    ${durability.data?.warnings?.map((text) => html`<div class="alert alert-warning text-break" role="note">${text}</div>`)}
    <div class="stats">
      <${Stat} label="Stored" value=${format.bytes(durability.data?.bytes)}>
        <${Detail}>${durability.data && `${format.plural(durability.data.objects, 'object')} in ${format.plural(durability.data.buckets.length, 'bucket')}`}<//>
      <//>
      <${Capacity} capacity=${capacity.error ? undefined : capacity.data} />
      <${OriginSummary} origins=${origins} />
      <${HealProgress} />
    </div>
    <div class="columns">
      <div>
        <${Card} title="Redundancy by bucket">
          <${Loaded} resource=${durability}>
            ${({ buckets }) => html`
              <${Table} rows=${buckets} columns=${BUCKET_COLUMNS} rowKey=${(row) => row.bucket}
                empty=${html`<${Empty} icon="bucket" title="No buckets"><a href="#/buckets">Create the first one</a><//>`} />`}
          <//>
        <//>
        <${Card} title="Active alerts" actions=${html`<a href="#/alerts">View all</a>`}>
          <${Loaded} resource=${alerts}>${(data) => html`<${AlertList} alerts=${data.alerts} max=${MAX_ALERTS} />`}<//>
        <//>
      </div>
      <div>
        <${Card} title="Live activity" id="activity"><${Activity} /><//>
        <${Card} title="Components"><${Components} health=${health} /><//>
      </div>
    </div>`;
}
