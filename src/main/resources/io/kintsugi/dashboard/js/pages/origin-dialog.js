// Everything about one origin, and what can be done with it.
import { html } from '../lib.js';
import { can, request, url, useResource } from '../api.js';
import { Advice } from '../advice.js';
import { ActionButton, ConfirmButton, Detail, Dialog, DialogButton, Empty, Facts, Field, FormDialog, Loaded, Progress, Status, Time } from '../components.js';
import { current, fillTone, healingObstacle } from '../safety.js';
import * as format from '../format.js';
import { Estimate, MarkLostButton, RebuildTime, useHealing } from './healing.js';
import { EditOriginDialog, KINDS } from './origin-form.js';
import { CANCEL_DRAIN } from './tasks.js';

const MAX_ERRORS = 3;

export function Space({ origin: { total_bytes: total, free_bytes: free } }) {
  if (!total) return html`<span class="detail">Not reported</span>`;
  const used = 1 - free / total;
  return html`
    <${Progress} fraction=${used} label="Used space" tone=${fillTone(used)} />
    <${Detail}>${format.bytes(free)} free of ${format.bytes(total)}<//>`;
}

const DrainStatus = ({ drain }) => html`<${Status} value=${drain.state}>${drain.summary}<//>`;

/** @param healing the result of `useHealing` */
export function Health({ origin, healing }) {
  const outage = outageOf(origin, healing);
  return html`
    <div class="d-flex flex-wrap gap-1">
      <${Status} value=${origin.health} />
      ${origin.marker && origin.marker !== 'ours' && html`<${Status} value=${origin.marker} tone="warning" />`}
      ${origin.safe_mode_reason && html`<${Status} value="safe-mode" />`}
      ${outage && html`<${Status} value=${outage.state} />`}
      ${origin.flags?.map((flag) => (flag === 'draining' && origin.drain ? html`<${DrainStatus} drain=${origin.drain} />` : html`<${Status} value=${flag} />`))}
    </div>
    <${Detail}><${Advice} text=${origin.reason ?? origin.safe_mode_reason} /><//>
    ${outage?.state === 'down' && html`<${Detail}><${RebuildTime} outage=${outage} obstacle=${healingObstacle(healing)} /><//>`}`;
}

const outageOf = ({ id }, healing) => current(healing.outages)?.origins.find((outage) => outage.id === id);

const Device = ({ device }) => html`
  <${Status} value=${device.smart} tone=${device.smart === 'unknown' ? 'secondary' : undefined}>SMART ${device.smart}<//>
  ${device.smart_reason && html`<${Detail}>${device.smart_reason}<//>`}
  <${Detail}>${device.io_errors == null ? 'I/O errors unknown' : format.plural(device.io_errors, 'I/O error')}<//>
  ${device.problems.map((problem) => html`<${Detail}>${problem}<//>`)}`;

function Budget({ used, budget, amount, label }) {
  return budget > 0 && html`
    <${Progress} fraction=${used / budget} label=${label} tone=${fillTone(used / budget)} />
    <${Detail}>${label}: ${amount(used)} of ${amount(budget)}<//>`;
}

const Traffic = ({ traffic }) => html`
  ${format.bytes(traffic.downloaded_bytes)} down, ${format.bytes(traffic.uploaded_bytes)} up, ${format.plural(traffic.requests, 'request')}
  <${Budget} label="Download budget" used=${traffic.background_downloaded_bytes} budget=${traffic.budget_download_bytes} amount=${format.bytes} />
  <${Budget} label="Request budget" used=${traffic.background_requests} budget=${traffic.budget_requests} amount=${format.count} />`;

function Errors({ errors }) {
  const repeats = Map.groupBy(errors.toSorted((a, b) => b.at.localeCompare(a.at)), ({ message }) => message);
  return [...repeats.values()].slice(0, MAX_ERRORS).map(([{ at, message }]) => html`
    <${Detail}><${Time} value=${at} />: <${Advice} text=${message} /><//>`);
}

function OriginFacts({ origin, health, stats, healing }) {
  const shards = origin.role !== 'files';
  const estimates = shards && stats?.segments > 0 && origin.estimates;
  const items = [
    ['Health', html`<${Health} origin=${origin} healing=${healing} />`],
    health?.forced_until && ['Health overridden', html`Ends <${Time} value=${health.forced_until} />; measured as ${health.measured}`],
    origin.node && ['Node', origin.zone ? `${origin.node}, in zone ${origin.zone}` : origin.node],
    [KINDS[origin.kind] ?? 'Location', origin.path],
    ['Stores', !shards ? 'Files of trees' : stats ? `${format.bytes(stats.live_bytes)} in ${format.plural(stats.segments, 'shard')}` : 'Shards'],
    ['Readable without the key', origin.encrypted ? 'Only sizes and times' : shards ? 'Names, metadata and unencrypted objects' : 'All files'],
    ['Space', html`<${Space} origin=${origin} />`],
    estimates && ['Time to verify', html`<${Estimate} estimate=${estimates.verification} />`],
    estimates && ['Time to rebuild', html`<${Estimate} estimate=${estimates.rebuild} />`],
    shards && ['Storage class', origin.storage_class],
    ['Failure domain', origin.domain],
    origin.hardware && ['Stored on', origin.hardware],
    origin.kind === 'local' && health?.device && ['Device', html`<${Device} device=${health.device} />`],
    origin.traffic && ['Traffic this month', html`<${Traffic} traffic=${origin.traffic} />`],
    origin.bandwidth_limit > 0 && ['Bandwidth limit', `${format.bytes(origin.bandwidth_limit)} per second for scans and repairs`],
    origin.free_inodes >= 0 && ['Free inodes', format.count(origin.free_inodes)],
    ['Latency', `${format.millis(origin.latency_p50_ms)} median, ${format.millis(origin.latency_p99_ms)} p99`],
    Date.parse(origin.last_check) > 0 && ['Last check', html`<${Time} value=${origin.last_check} />`],
    health?.last_errors.length > 0 && ['Recent errors', html`<${Errors} errors=${health.last_errors} />`],
  ];
  return html`<div class="origin-facts"><${Facts} items=${items.filter(Boolean)} /></div>`;
}

const controlDrain = (id, action) => () => request('POST', url`/api/v1/origins/${id}/drain`, { action });

function Drain({ drain }) {
  const { id, state } = drain;
  const eta = drain.eta_seconds != null && `, about ${format.estimate(drain.eta_seconds)}`;
  const toggle = { running: 'pause', blocked: 'pause', paused: 'resume' }[state];
  return html`
    <div class="card-body border-top p-3">
      <div class="d-flex gap-2 align-items-center mb-2"><strong>Drain</strong><${DrainStatus} drain=${drain} /></div>
      <${Progress} fraction=${state === 'drained' ? 1 : drain.moved / (drain.moved + drain.segments_left)} label="Drain progress" />
      <${Detail}>${format.bytes(drain.bytes_moved)} moved, ${format.bytes(drain.bytes_left)} left${eta}. <${Advice} text=${format.withoutCode(drain.blocked_reason)} /><//>
      ${can('admin') && html`
        <div class="actions mt-2">
          ${toggle && html`<${ActionButton} action=${controlDrain(id, toggle)}>${format.words(toggle)} drain<//>`}
          <${ConfirmButton} label="Cancel drain" title="Cancel the drain of ${id}?" action=${controlDrain(id, 'cancel')}>${CANCEL_DRAIN}<//>
        </div>`}
    </div>`;
}

const overrideHealth = (id, body) => request('POST', url`/api/v1/origins/${id}/health`, body);

const OverrideDialog = ({ id }) => html`
  <${FormDialog} title="Override the health of ${id}" submitLabel="Override" danger done="Health overridden" onSubmit=${(values) => overrideHealth(id, values)}>
    <p class="full">An origin that counts as unhealthy is not used, and its shards are rebuilt elsewhere if that lasts longer than the heal policy waits.</p>
    <${Field} half name="state" label="Treat it as" options=${[['unhealthy', 'Unhealthy'], ['healthy', 'Healthy']]} />
    <${Field} half name="for" label="For" required value="10m" help="Such as 10m or 2h." />
  <//>`;

function RemoveButton({ origin: { id, role, drain } }) {
  const undrained = role !== 'files' && drain?.state !== 'drained' && drain?.segments_left !== 0;
  const remove = () => request('DELETE', url`/api/v1/origins/${id}`);
  return html`
    <${ConfirmButton} label="Remove" title="Remove ${id}?" action=${remove} done="Removed ${id}">
      ${undrained && 'It has not been drained, so the shards on it are given up. '}
      ${role === 'files' && 'Its files stay where they are. '}The origin leaves the pool, and its name cannot be used again.
    <//>`;
}

/** The actions that deal with a fault. Each appears only when it applies. */
function RepairActions({ origin, outage, health }) {
  const { id } = origin;
  const replace = () => request('POST', url`/api/v1/origins/${id}/replace`);
  const leaveSafeMode = () => request('POST', url`/api/v1/origins/${id}/leave-safe-mode`);
  return html`
    ${origin.role !== 'files' && origin.marker === 'blank' && html`
      <${ConfirmButton} style="btn-sm btn-primary" label="Replace" title="Use the blank disk as ${id}?" action=${replace} done="Replaced ${id}">
        The shards that were on ${id} count as missing and are rebuilt. If the disk is only unmounted, mount it instead.
      <//>`}
    ${['down', 'out'].includes(outage?.state) && html`<${MarkLostButton} ids=${[id]} />`}
    ${outage?.state === 'lost' && html`<${ActionButton} action=${() => request('POST', url`/api/v1/origins/${id}/unmark-lost`)}>No longer lost<//>`}
    ${origin.safe_mode_reason && html`
      <${ConfirmButton} label="Leave safe mode" title="Use ${id} again?" action=${leaveSafeMode} done="${id} has left safe mode">
        Writes and deletes resume without proof that the disk is sound. If it is not, it will corrupt the new shards too.
      <//>`}
    ${health?.forced_until && html`<${ActionButton} action=${() => overrideHealth(id, { state: 'measured' })}>End override<//>`}`;
}

/** The actions that need the origin's configuration. */
function SettingActions({ origin, health }) {
  const { id, enabled } = origin;
  const setEnabled = () => request('PATCH', url`/api/v1/origins/${id}`, { enabled: !enabled });
  const rebalance = () => request('POST', url`/api/v1/origins/${id}/rebalance`, { action: 'start' });
  const movable = origin.role !== 'files' && (origin.drain?.state ?? 'none') === 'none';
  return html`
    <${DialogButton} dialog=${html`<${EditOriginDialog} origin=${origin} />`}>Edit<//>
    ${movable && html`
      <${ConfirmButton} label="Drain" title="Drain ${id}?" action=${controlDrain(id, 'start')} done="Draining ${id}">
        All data moves to the other origins while it stays readable. You can pause or cancel at any time.
      <//>`}
    ${movable && origin.healthy && html`<${ActionButton} action=${rebalance} done="Rebalancing ${id}">Rebalance<//>`}
    ${enabled
      ? html`
        <${ConfirmButton} label="Disable" title="Disable ${id}?" action=${setEnabled} done="Disabled ${id}">
          Its data is neither read, verified nor repaired until you enable it again, which lowers the redundancy of everything stored on it.
        <//>`
      : html`<${ActionButton} action=${setEnabled} done="Enabled ${id}">Enable<//>`}
    ${enabled && !health?.forced_until && html`<${DialogButton} dialog=${html`<${OverrideDialog} id=${id} />`}>Override health<//>`}`;
}

/** @param listed the origin's row in the list, which is all that is known of one that is no longer configured */
function OriginDetails({ listed }) {
  const { id } = listed;
  const healing = useHealing();
  const view = current(useResource(url`/api/v1/origins/${id}`, ['storage', 'task'], 3_000));
  const health = current(useResource(url`/api/v1/origins/${id}/health`, ['storage']));
  const stats = current(useResource(url`/api/v1/origins/${id}/stats`, ['task']));
  const origin = view ?? listed;
  const check = () => request('POST', url`/api/v1/origins/${id}/check`);
  return html`
    <${OriginFacts} origin=${origin} health=${health} stats=${stats} healing=${healing} />
    ${origin.drain && origin.drain.state !== 'none' && html`<${Drain} drain=${origin.drain} />`}
    ${can('admin') && html`
      <footer>
        <${ActionButton} action=${check} done="Checked ${id}">Check now<//>
        <${RepairActions} origin=${origin} outage=${outageOf(origin, healing)} health=${health} />
        ${view && html`<${SettingActions} origin=${view} health=${health} />`}
        ${(view || listed.flags.includes('misconfigured')) && html`<${RemoveButton} origin=${origin} />`}
      </footer>`}`;
}

function OriginDialog({ id }) {
  return html`
    <${Dialog} title="Origin ${id}">
      <${Loaded} resource=${useResource('/api/v1/origins', ['storage'])}>
        ${({ origins }) => {
          const listed = origins.find((origin) => origin.id === id);
          return listed ? html`<${OriginDetails} listed=${listed} />` : html`<${Empty} icon="hdd" title="This origin has been removed" />`;
        }}
      <//>
    <//>`;
}

export const ManageButton = ({ id }) => html`<${DialogButton} label="Manage ${id}" dialog=${html`<${OriginDialog} id=${id} />`}>Manage<//>`;
