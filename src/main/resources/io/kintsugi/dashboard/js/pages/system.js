import { html } from '../lib.js';
import { PageHeader, Tabs } from '../components.js';
import { AnalyticsTab } from './system/analytics.js';
import { BackupTab } from './system/backup.js';
import { CatalogTab } from './system/catalog.js';
import { CleanupTab } from './system/cleanup.js';
import { NodeTab } from './system/node.js';

const TABS = [
  { href: '#/system', title: 'Catalog', component: CatalogTab },
  { href: '#/system?tab=backup', title: 'Backup', component: BackupTab },
  { href: '#/system?tab=cleanup', title: 'Cleanup', component: CleanupTab },
  { href: '#/system?tab=node', title: 'Services', component: NodeTab },
  { href: '#/system?tab=analytics', title: 'Analytics', component: AnalyticsTab },
];

/** Open to everyone who may monitor, because that is all an administrator may do while the catalog is fenced. */
export function SystemPage({ query }) {
  const tab = TABS.find(({ href }) => href.endsWith(`=${query.get('tab')}`)) ?? TABS[0];
  return html`
    <${PageHeader} title="System" subtitle="Recovery, backups and the services that keep the store running" />
    <${Tabs} tabs=${TABS.map(({ href, title }) => [href, title])} current=${tab.href} />
    <${tab.component} />`;
}
