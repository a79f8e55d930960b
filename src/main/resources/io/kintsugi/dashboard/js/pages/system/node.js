import { html } from '../../lib.js';
import { can, request, useResource } from '../../api.js';
import { ActionButton, Card, ConfirmButton, Detail, DialogButton, Facts, Field, FormDialog, Loaded, Status, Table, Time } from '../../components.js';
import * as format from '../../format.js';

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'off'];
const ROOT = 'root';

/** Log levels are set by feature, which is the package of a verticle. */
const featureOf = (verticle) => verticle.class.split('.')[3];

function BackgroundWorkButton({ stopped }) {
  if (stopped) {
    return html`<${ActionButton} style="btn-sm btn-primary" action=${() => request('POST', '/admin/system/start', {})} done="Scanning and healing started">Start<//>`;
  }
  return html`
    <${ConfirmButton} label="Stop" title="Stop scanning and healing?" action=${() => request('POST', '/admin/system/stop')} done="Scanning and healing stopped">
      On every node, damage is then neither found nor repaired until you start them again. Reads and writes continue.
    <//>`;
}

function BackgroundWorkCard() {
  const health = useResource('/status/health', ['system']);
  const stopped = health.data?.subsystems.heal?.status === 'Stopped';
  return html`
    <${Card} title="Scanning and healing" id="background-work" actions=${health.data && can('admin') && html`<${BackgroundWorkButton} stopped=${stopped} />`}>
      <${Loaded} resource=${health}>
        ${() => html`
          <p class="card-body mb-0">
            ${stopped
              ? html`<${Status} tone="warning">Stopped<//> Damage is neither found nor repaired.`
              : html`<${Status} tone="success">Switched on<//> They run as their policies allow.`}
          </p>`}
      <//>
    <//>`;
}

function LogLevelDialog({ features }) {
  const save = ({ feature, level }) => request('PUT', '/admin/logging', { levels: { [feature]: level } });
  return html`
    <${FormDialog} title="Change a log level" submitLabel="Save" done="Log level changed" onSubmit=${save}>
      <${Field} name="feature" label="Feature" half options=${[[ROOT, 'Default'], ...features]} />
      <${Field} name="level" label="Level" half value="debug" options=${LEVELS.map((level) => [level, format.words(level)])} />
      <p class="full detail">Applies to this node until it restarts. Debug and trace write a lot, and slow a busy node down.</p>
    <//>`;
}

function LoggingCard({ verticles }) {
  const logging = useResource('/admin/logging');
  const features = [...new Set(['node', ...verticles.map(featureOf)])].sort();
  const actions = can('admin') && html`<${DialogButton} dialog=${html`<${LogLevelDialog} features=${features} />`}>Change a level<//>`;
  return html`
    <${Card} title="Log levels" id="logging" actions=${actions}>
      <${Loaded} resource=${logging}>
        ${({ levels: { [ROOT]: root, ...others } }) => html`
          <${Facts} items=${[['Default', root], ...Object.entries(others)].map(([feature, level]) => [feature, format.words(level)])} />`}
      <//>
    <//>`;
}

const COLUMNS = [
  ['Service', (verticle) => html`<span class="name">${verticle.name}</span>`, '', 'name'],
  ['State', ({ state, problem }) => html`<${Status} value=${state === 'failed' ? 'failed' : problem ? 'degraded' : 'up'} /><${Detail}>${problem}<//>`],
  ['Instances', (verticle) => verticle.instances, 'number'],
];

export function NodeTab() {
  const node = useResource('/admin/verticles', ['system']);
  return html`
    <div class="columns even">
      <div>
        <${BackgroundWorkCard} />
        <${Card} title="This node" id="node">
          <${Loaded} resource=${node}>
            ${(data) => html`
              <${Facts} items=${[
                ['Name', data.node],
                ['Version', data.version],
                ['Started', html`<${Time} value=${data.started_at} />`],
                ['Ports', Object.entries(data.ports).map(([gateway, port]) => `${gateway} ${port}`).join(', ')],
              ]} />`}
          <//>
        <//>
        <${LoggingCard} verticles=${node.data?.verticles ?? []} />
      </div>
      <${Card} title="Services of this node" id="services">
        <${Loaded} resource=${node}>${(data) => html`<${Table} rows=${data.verticles} columns=${COLUMNS} rowKey=${({ name }) => name} />`}<//>
      <//>
    </div>`;
}
