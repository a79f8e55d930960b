import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { describeEvents } from '../activity.js';
import { Advice } from '../advice.js';
import { connection, recentEvents } from '../events.js';
import { ActionButton, Card, Detail, Empty, Facts, Icon, Loaded, PageHeader, Progress, Stat, Status, Table, Time, toneOf } from '../components.js';
import { FirstRun, Unfounded } from '../first-run.js';
import { Findings } from '../findings.js';
import { LEVEL_TONES, componentName, countObjects, current, currentVerdict, fillTone, healingObstacle, usedShare, withoutOutdated } from '../safety.js';
import * as format from '../format.js';
import { AlertList, OPEN_ALERTS } from './alerts.js';
import { Tolerance, layoutName } from './bucket-layout.js';
import { ClassStatus } from './class-status.js';
import { Estimate, HealQueue, useHealing } from './healing.js';
import { ScanButton } from './scans.js';

const MAX_ALERTS = 4;
const MAX_EVENTS = 6;
const MAX_ROWS = 12;
const OLD_REPORT_SECONDS = 60;
const VERDICT_ICONS = { success: 'shield-check', warning: 'shield-exclamation', danger: 'shield-x', info: 'info-circle', secondary: 'question-circle' };

function Verdict({ inputs }) {
  const { level, summary: headline, detail, findings } = currentVerdict(inputs);
  const tone = LEVEL_TONES[level];
  const machineLoss = inputs.connected && current(inputs.health)?.machine_loss;
  // Both times are the node's.
  const age = (Date.parse(current(inputs.health)?.timestamp) - Date.parse(current(inputs.durability)?.at)) / 1000;
  return html`
    <section class="verdict tone-${tone}" id="verdict">
      <${Icon} name=${VERDICT_ICONS[tone]} />
      <div role="status">
        <h2>${headline}</h2>
        <p><${Advice} text=${detail} />${age > OLD_REPORT_SECONDS && ` Counted ${format.duration(age)} ago.`}</p>
        ${machineLoss && html`<p id="machine-loss">Survives the loss of any one machine: <a href="#/origins">${machineLoss.survives}</a>.</p>`}
      </div>
      <${Findings} findings=${findings} headline=${headline} healing=${inputs} />
    </section>`;
}

function Stored({ durability, trees }) {
  const inTrees = trees?.length > 0 && `, and ${format.plural(trees.length, 'tree')}`;
  return html`
    <${Stat} label="Stored" value=${format.bytes(durability?.bytes)}>
      <${Detail}>${durability && html`${format.plural(durability.objects, 'object version')} in ${format.plural(durability.bucket_count, 'bucket')}${inTrees}`}<//>
    <//>`;
}

/** Shows the room in the layout that holds the most data, and lists the other layouts. */
function Capacity({ capacity }) {
  const [main, ...others] = capacity?.layouts ?? [];
  if (!main) return html`<${Stat} label="Usable space" value=${format.MISSING} />`;
  const room = (layout) => (layout.usable_bytes == null ? 'No known limit' : format.bytes(layout.usable_bytes));
  const limited = main.capacity_bytes != null;
  const used = usedShare(main);
  const retained = capacity.layouts.reduce((sum, layout) => sum + layout.retained_bytes, 0);
  const wasteful = limited && main.limited_by.length > 0 && main.unusable_bytes > main.usable_bytes / 10;
  return html`
    <${Stat} label="Usable space" value=${room(main)}>
      ${limited && html`<${Progress} fraction=${used} label="Used space" tone=${fillTone(used)} />`}
      <${Detail}>${limited && `${Math.min(Math.round(100 * used), used < 1 ? 99 : 100)}% full `}as ${main.layout}${main.overflow && ' with its overflow'}${wasteful && `, limited by ${main.limited_by.join(', ')}`}<//>
      <${Detail}>${retained > 0 && `${format.bytes(retained)} retained by soft delete`}<//>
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

function Verified({ bucket: { verified_share: share, verified_share_estimated: estimated, oldest_verified: oldest } }) {
  if (!oldest) return format.MISSING;
  // Rounds down, so that only a bucket without an unverified object shows 100%.
  const percent = share == null ? 'Unknown' : `${estimated ? 'About ' : ''}${Math.floor(100 * share + 1e-9)}%`;
  return html`
    <span title="The share of the objects that a deep scan has read">${percent}</span>
    <${Detail}>Oldest <${Time} value=${oldest} /><//>`;
}

const BUCKET_COLUMNS = [
  ['Bucket', (row) => html`<a class="name" href=${url`#/buckets?bucket=${row.bucket}`}>${row.bucket}</a>`, '', 'bucket'],
  ['Layout', (row) => layoutName(row.layout)],
  ['Versions', (row) => format.count(row.objects), 'number', 'objects'],
  ['Size', (row) => format.bytes(row.bytes), 'number', 'bytes'],
  ['Survives', (row) => html`<${Tolerance} bucket=${row} />`, '', 'survives_losses'],
  ['Verified', (row) => html`<${Verified} bucket=${row} />`, 'text-nowrap', 'verified_share'],
];

const treeLevel = (tree) => tree.finding?.severity ?? 'safe';

function TreeState({ tree }) {
  const copies = tree.replicas?.fewest_copies;
  const intact = copies ? `${format.plural(copies, 'copy', 'copies')} of every file` : 'No files';
  return html`<${Status} tone=${LEVEL_TONES[treeLevel(tree)]}>${tree.finding ? format.words(tree.finding.code.replace('tree-', '')) : intact}<//>`;
}

const TREE_COLUMNS = [
  ['Tree', ({ name }) => html`<a class="name" href=${url`#/buckets?tree=${name}`}>${name}</a>`, '', 'name'],
  ['Sources', ({ origins, unreachable_origins: down }) => `${origins.length - down.length} of ${origins.length} up`, 'text-nowrap'],
  ['Files', (tree) => format.count(tree.replicas?.files), 'number', (tree) => tree.replicas?.files],
  ['State', (tree) => html`<${TreeState} tree=${tree} />`],
  ['Verified', (tree) => html`<${Time} value=${tree.verified_at} fallback="Not yet" /><${Detail}>${tree.verifying && 'In progress'}<//>`, '', 'verified_at'],
  ['', ({ name, verifying }) => can('admin') && !verifying && html`
    <${ActionButton} action=${() => request('POST', url`/api/v1/trees/${name}/verify`)} done="Verification started">Verify now<//>`, 'row-actions'],
];

/** Shows the rows that are most at risk, and links to the rest. */
function RiskTable({ rows, total = rows.length, risk, noun, ...table }) {
  return html`
    <${Table} rows=${rows.toSorted((a, b) => risk(b) - risk(a))} limit=${MAX_ROWS} partial=${total > rows.length} ...${table} />
    ${rows.length > MAX_ROWS && html`<footer><a href="#/buckets">${format.plural(total - MAX_ROWS, `more ${noun}`)}</a></footer>`}`;
}

const bucketRisk = (bucket) => (bucket.objects ? 1000 - 10 * bucket.survives_losses - (bucket.spare_shards ?? 0) + (countObjects(bucket).reduced ? 0.5 : 0) : 0);
const treeRisk = (tree) => Object.keys(LEVEL_TONES).indexOf(treeLevel(tree));

function Activity() {
  const entries = describeEvents(recentEvents.use()).slice(0, MAX_EVENTS);
  if (!entries.length) {
    return html`<${Empty} icon="activity" title="No events yet">Damage, heals and origin changes appear here as they happen.<//>`;
  }
  return html`
    <ul class="feed">
      ${entries.map(({ tone, title, subject, timestamp }) => html`
        <li class="tone-${tone}">
          <div><strong>${title}</strong><${Detail}>${subject && html`<${Advice} text=${subject} />`}<//></div>
          <time class="detail" datetime=${timestamp}>${new Date(timestamp).toLocaleTimeString('en-GB')}</time>
        </li>`)}
    </ul>`;
}

function Durations({ estimates: { verification, rebuild, unmeasured_origins: unmeasured } }) {
  const omitted = verification && unmeasured.length > 0 && `Not measured yet on ${unmeasured.join(', ')}`;
  const items = [
    ['Verify all data', html`<${Estimate} estimate=${verification} pool /><${Detail}>${omitted}<//>`],
    ['Rebuild one disk', html`<${Estimate} estimate=${rebuild} pool />`],
  ];
  return html`<${Card} title="How long it takes" id="estimates"><${Facts} items=${items} /><//>`;
}

/** The verdict explains each component that is not healthy. */
function Components({ health, obstacle }) {
  const stateOf = (name, { status }) => ((name === 'heal' || (name === 'scanner' && obstacle === 'stopped')) && obstacle) || status;
  return html`
    <${Loaded} resource=${health}>
      ${({ components }) => html`
        <div class="card-body d-flex flex-wrap gap-2">
          ${Object.entries(components).map(([name, part]) => {
            const state = stateOf(name, part);
            return html`<${Status} tone=${state === obstacle ? 'warning' : toneOf(state)}>${componentName(name)}${state !== 'healthy' && `: ${state}`}<//>`;
          })}
        </div>`}
    <//>`;
}

/** Loads the verdict, which is a part of the health, and what the cards show. */
function useSafetyInputs() {
  const connected = connection.use() !== 'disconnected';
  return withoutOutdated({
    connected,
    ...useHealing(),
    durability: useResource('/api/v1/durability?order=risk&limit=200', ['task', 'storage', 'system', 'alert'], 5_000),
    trees: useResource('/api/v1/durability/trees', ['task', 'storage'], 5_000),
    health: useResource('/api/v1/health', ['task', 'system', 'storage', 'alert'], 5_000),
    origins: useResource('/api/v1/origins', ['storage']),
    capacity: useResource('/api/v1/pool/capacity', ['storage', 'alert']),
    alerts: useResource(OPEN_ALERTS, ['alert']),
  });
}

export function OverviewPage() {
  const catalog = useResource('/admin/catalog', ['system']).data;
  return catalog?.state === 'unfounded' ? html`<${PageHeader} title="Welcome to Kintsugi" /><${Unfounded} />` : html`<${Overview} />`;
}

function Overview() {
  const inputs = useSafetyInputs();
  const { durability, health, alerts } = inputs;
  const trees = inputs.trees.data?.trees;
  const estimates = durability.data?.objects > 0 && inputs.capacity.data?.estimates;
  return html`
    <${PageHeader} title="Overview" subtitle="Data safety, capacity and alerts at a glance"><${ScanButton} /><//>
    <${Verdict} inputs=${inputs} />
    <${FirstRun} />
    ${durability.data?.warnings?.map((text) => html`<div class="alert alert-secondary text-break" role="note"><${Advice} text=${text} /></div>`)}
    <div class="stats">
      <${Stored} durability=${durability.data} trees=${trees} />
      <${Capacity} capacity=${inputs.capacity.data} />
      <${OriginSummary} origins=${inputs.origins.data?.origins} />
      <${HealQueue} healing=${inputs} />
    </div>
    <div class="columns">
      <div>
        <${ClassStatus} classes=${inputs.capacity.data?.storage_classes} />
        <${Card} title="Redundancy by bucket">
          <${Loaded} resource=${durability}>
            ${({ buckets, bucket_count: total }) => html`
              <${RiskTable} rows=${buckets} total=${total} risk=${bucketRisk} noun="bucket" columns=${BUCKET_COLUMNS} rowKey=${(row) => row.bucket}
                empty=${html`<${Empty} icon="bucket" title="No buckets">${can('admin') && html`<a href="#/buckets">Create the first one</a>`}<//>`} />`}
          <//>
        <//>
        ${trees?.length > 0 && html`
          <${Card} title="Trees" id="tree-safety">
            <${RiskTable} rows=${trees} risk=${treeRisk} noun="tree" columns=${TREE_COLUMNS} rowKey=${(tree) => tree.name} />
          <//>`}
        <${Card} title="Active alerts" actions=${html`<a href="#/alerts">View all</a>`}>
          <${Loaded} resource=${alerts}>${(data) => html`<${AlertList} alerts=${data.alerts} max=${MAX_ALERTS} />`}<//>
        <//>
        ${estimates && html`<${Durations} estimates=${estimates} />`}
      </div>
      <div>
        <${Card} title="Live activity" id="activity"><${Activity} /><//>
        <${Card} title="Components"><${Components} health=${health} obstacle=${healingObstacle(inputs)} /><//>
      </div>
    </div>`;
}
