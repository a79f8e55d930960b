// The controls that the verdict and the alerts offer next to a problem.
import { html } from './lib.js';
import { can, request, url, useResource } from './api.js';
import { ActionButton, ConfirmButton } from './components.js';
import { names } from './safety.js';
import { enableHealing, startSystem } from './pages/healing.js';
import { ManageButton } from './pages/origin-dialog.js';
import { ScanButton } from './pages/scans.js';

const link = (href, label) => html`<a class="btn btn-sm btn-default" href=${href}>${label}</a>`;
const adminLink = (href, label) => can('admin') && link(href, label);
const action = (label, run, done) => can('admin') && html`<${ActionButton} action=${run} done=${done}>${label}<//>`;

const abortUploads = () => request('DELETE', '/admin/policy/retention/abandoned-uploads');
const enableOrigin = (id) => request('PATCH', url`/api/v1/origins/${id}`, { enabled: true });

function AbandonedUploads() {
  const { data } = useResource('/admin/policy/retention/abandoned-uploads', [], 600_000);
  const examples = data?.examples.slice(0, 5).map(({ bucket, key }) => `${bucket}/${key}`).join(', ');
  return `Uploads that have received no part for a week lose their parts, and cannot be resumed.${examples ? ` They include ${examples}.` : ''}`;
}

const REMEDIES = {
  alerts: () => link('#/alerts', 'Show alerts'),
  bucket: ({ bucket }) => adminLink(url`#/buckets?bucket=${bucket}&settings=general`, 'Bucket settings'),
  buckets: () => link('#/buckets', 'Show buckets'),
  channels: () => link('#/alerts?tab=channels', 'Show channels'),
  expiry: () => link('#/expiry', 'Check the date'),
  integrations: () => adminLink('#/integrations', 'Show targets'),
  keys: () => adminLink('#/keys', 'Show keys and tokens'),
  nodes: () => link('#/origins', 'Show nodes'),
  origins: ({ origin }) => (origin ? html`<${ManageButton} id=${origin} />` : link('#/origins', 'Show origins')),
  plan: () => link('#/origins?tab=plan', 'Plan capacity'),
  policies: () => link('#/policies', 'Scan policy'),
  pool: () => adminLink('#/origins?tab=pool', 'Rebalance'),
  replication: () => adminLink('#/replication', 'Show replication'),
  rules: () => link('#/alerts?tab=rules', 'Show rules'),
  scan: () => html`<${ScanButton} style="btn-sm btn-default" />`,
  system: () => link('#/system', 'Open System'),
  tasks: () => link('#/tasks', 'Show tasks'),
  tree: ({ ids: [name] }) => link(url`#/buckets?tree=${name}&settings=verification`, 'Show verification'),
  users: () => adminLink('#/users', 'Show users'),
  'abort-uploads': () => can('admin') && html`
    <${ConfirmButton} label="Abort uploads" title="Abort the abandoned uploads" style="btn-sm btn-default" action=${abortUploads} done="Sweep started"><${AbandonedUploads} /><//>`,
  'collect-garbage': () => action('Free deleted space', () => request('POST', '/api/v1/gc/run', {}), 'Garbage collection started'),
  'enable-healing': () => action('Turn on healing', enableHealing, 'Automatic healing is on'),
  'enable-origins': ({ ids }) => action(`Enable ${names(ids)}`, () => Promise.all(ids.map(enableOrigin)), 'Enabled'),
  'resume-healing': () => action('Start healing', () => startSystem().then(enableHealing), 'Healing is on'),
  'start-system': () => action('Start healing', startSystem, 'Scanning and healing started'),
};

/** @param subject the `origin` or `bucket` that the problem is about, if there is one, and the `ids` of a finding's subjects */
export const Remedy = ({ name, subject = {} }) => REMEDIES[name]?.(subject);
