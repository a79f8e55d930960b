import { html } from '../lib.js';
import { can, url, useResource } from '../api.js';
import { Card, Empty, Icon, Loaded, PageHeader, ReadOnlyNotice, Status, Tabs } from '../components.js';
import { AccessTab } from './bucket-access.js';
import { CorsTab } from './bucket-cors.js';
import { GeneralTab } from './bucket-general.js';
import { LayoutTab } from './bucket-layout.js';
import { NotificationsTab } from './bucket-notifications.js';
import { ProtectionTab } from './bucket-protection.js';
import { ChartsTab } from './charts.js';
import { LifecycleTab } from './expiry.js';
import { TreeTab } from './trees.js';
import { VerificationTab } from './tree-verification.js';

/** Returns the tabs that apply to the bucket or tree and that the user may read, as triples of id, label and component. */
function tabsOf({ name, bucket, policy, public_access_block: block }, allows) {
  const ordinary = !name.startsWith('.');
  return [
    ['general', 'General', bucket ? GeneralTab : TreeTab],
    can('monitoring:read') && ['charts', 'Charts', ChartsTab],
    bucket && ['layout', 'Layout', LayoutTab],
    bucket && ordinary && ['protection', 'Protection', ProtectionTab],
    bucket && ordinary && (allows('GetLifecycleConfiguration') || can('monitoring:read')) && ['lifecycle', 'Lifecycle', LifecycleTab],
    !bucket && can('monitoring:read') && ['verification', 'Verification', VerificationTab],
    ordinary && (policy || block) && ['access', 'Access', AccessTab],
    ordinary && allows('GetBucketCORS') && ['cors', 'CORS', CorsTab],
    ordinary && allows('GetBucketNotification') && ['notifications', 'Notifications', NotificationsTab],
  ].filter(Boolean);
}

function SettingsTabs({ settings, base, query }) {
  const allows = (action) => settings.allowed.includes(`s3:${action}`);
  const tabs = tabsOf(settings, allows);
  const [current, , component] = tabs.find(([id]) => id === query.get('settings')) ?? tabs[0];
  const link = (id) => `${base}&settings=${id}`;
  return html`
    <${ReadOnlyNotice} replica=${settings.replica} demoted=${settings.demoted} />
    <${Tabs} tabs=${tabs.map(([id, label]) => [link(id), label])} current=${link(current)} />
    <${component} key=${settings.name} settings=${settings} allows=${allows} query=${query} />`;
}

export const PublicMark = () => html`<${Status} tone="warning">Public<//>`;

/** Monitoring shows every bucket, but gives no access to objects. Returns undefined until that is known. */
export function useMayBrowse(name) {
  const limited = can('monitoring:read') && !can('admin');
  const { data, error } = useResource(limited ? '/api/v1/session/buckets' : null);
  return !limited || Boolean(error) || data?.buckets.some((bucket) => bucket.name === name);
}

/** The page `#/buckets?bucket=NAME&settings=TAB`, or the same with `tree=NAME`. */
export function BucketSettings({ query }) {
  const name = query.get('bucket') || query.get('tree');
  // A browser would resolve these names as path segments.
  const addressable = name !== '.' && name !== '..';
  const settings = useResource(addressable ? url`/api/v1/buckets/${name}/settings` : null, ['storage']);
  const mayBrowse = useMayBrowse(name);
  if (!addressable || settings.error?.status === 404) {
    return html`
      <${PageHeader} title=${name} />
      <${Card}><${Empty} icon="bucket" title="There is no bucket or tree of this name"><a href="#/buckets">See all buckets</a><//><//>`;
  }
  const isTree = settings.data ? !settings.data.bucket : !query.get('bucket');
  const base = isTree ? url`#/buckets?tree=${name}` : url`#/buckets?bucket=${name}`;
  const exposed = Object.values(settings.data?.public ?? {}).includes(true);
  return html`
    <${PageHeader} title=${name} subtitle=${html`Settings of the ${isTree ? 'tree' : 'bucket'} ${exposed && html`<${PublicMark} />`}`}>
      <a class="btn btn-default" href="#/buckets"><${Icon} name="arrow-left" /> All buckets</a>
      ${mayBrowse && !isTree && !name.startsWith('.') && html`<a class="btn btn-default" href="${base}&usage=true"><${Icon} name="pie-chart" /> Usage</a>`}
      ${mayBrowse && html`<a class="btn btn-default" href=${base}><${Icon} name="folder2-open" /> Browse</a>`}
    <//>
    <${Loaded} resource=${settings}>
      ${(data) => html`<${SettingsTabs} settings=${data} base=${base} query=${query} />`}
    <//>`;
}
