// Lists findings of the safety verdict, each with the control that deals with it.
import { html } from './lib.js';
import { Advice } from './advice.js';
import { Remedy } from './remedies.js';
import { LEVEL_TONES, assessHealing, awaitingRebuild, healingObstacle } from './safety.js';
import { MarkLostButton, RebuildTime } from './pages/healing.js';

/** Pairs of the start of a code and the name of its control. */
const CONTROLS = Object.entries({
  'healing-stopped': 'start-system',
  'healing-off': 'enable-healing',
  'date-unconfirmed': 'expiry',
  'objects-unreadable': 'scan',
  'objects-without-spare': 'origins',
  'objects-without-parity': 'origins',
  'objects-concentrated': 'buckets',
  'origin-disabled': 'enable-origins',
  'origin-': 'origins',
  'shared-device': 'origins',
  'disks-unknown': 'origins',
  'pool-': 'plan',
  'class-': 'origins',
  'buckets-': 'buckets',
  'alerts-': 'alerts',
  'channels-': 'channels',
  'notifications-dropped': 'channels',
  'cluster-': 'nodes',
  'component-failed': 'system',
  'objects-need-every-node': 'nodes',
  'input-missing': 'nodes',
  'objects-degraded': 'tasks',
  'segments-': 'tasks',
  'tasks-': 'tasks',
  'database-unchecked': 'tasks',
  'tree-': 'tree',
  replica: 'replication',
  'site-': 'replication',
  'versions-kept': 'replication',
});

/** The findings that enabling the disabled origins may end. */
const AFTER_ENABLING = ['objects-unreadable', 'objects-without-spare'];

function Finding({ finding: { code, severity, message, remedy, subjects }, headline, healing, disabled }) {
  const outages = code === 'origin-down' ? awaitingRebuild(healing).filter(({ id }) => subjects.includes(id)) : [];
  const obstacle = healingObstacle(healing);
  const queue = code === 'objects-degraded' ? assessHealing(healing) : {};
  const [, control] = CONTROLS.find(([start]) => code.startsWith(start)) ?? [];
  return html`
    <li class="tone-${LEVEL_TONES[severity]}">
      <div>
        ${message !== headline && html`<strong>${message} </strong>`}
        ${outages.length > 0 && html`<${RebuildTime} outage=${outages[0]} obstacle=${obstacle} />${' '}`}
        <${Advice} text=${remedy} />
      </div>
      <div class="actions">
        ${outages.length > 0 && !obstacle && html`<${MarkLostButton} ids=${outages.map(({ id }) => id).sort()} />`}
        ${disabled && AFTER_ENABLING.includes(code) && html`<${Remedy} name="enable-origins" subject=${{ ids: disabled }} />`}
        <${Remedy} name=${queue.needsDisk ? 'origins' : control} subject=${{ ids: subjects, origin: code.startsWith('origin-') && subjects.length === 1 && subjects[0] }} />
      </div>
    </li>`;
}

/** @param healing the result of `useHealing`, for the countdown to a rebuild */
export function Findings({ findings, headline, healing = {} }) {
  const disabled = findings.find(({ code }) => code === 'origin-disabled')?.subjects;
  // The row of the headline does not repeat it, so it must follow it directly.
  const rows = findings.toSorted((a, b) => (b.message === headline) - (a.message === headline));
  return findings.length > 0 && html`
    <ul class="concerns">
      ${rows.map((finding) => html`
        <${Finding} key=${finding.code + finding.subjects[0]} finding=${finding} headline=${headline} healing=${healing} disabled=${disabled} />`)}
    </ul>`;
}
