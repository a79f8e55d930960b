import { html } from '../lib.js';
import { DialogButton, Icon, PageHeader, Tabs } from '../components.js';
import { ImportDetails, ImportList } from './imports.js';
import { NewImportDialog } from './import-dialogs.js';
import { NotificationTargets, TargetDialog } from './notification-targets.js';

const TABS = [
  { href: '#/integrations', label: 'Imports', component: ImportList, createLabel: 'New import', dialog: NewImportDialog },
  { href: '#/integrations?tab=targets', label: 'Notification targets', component: NotificationTargets, createLabel: 'Add target', dialog: TargetDialog },
];

export function IntegrationsPage({ query }) {
  const id = query.get('import') ?? '';
  if (/^[\w-]+$/.test(id)) return html`<${ImportDetails} id=${id} />`;
  const tab = TABS[query.get('tab') === 'targets' ? 1 : 0];
  return html`
    <${PageHeader} title="Integrations" subtitle="Copy buckets from other S3 servers, and send bucket events to applications">
      <${DialogButton} style="btn-primary" dialog=${html`<${tab.dialog} />`}><${Icon} name="plus-lg" /> ${tab.createLabel}<//>
    <//>
    <${Tabs} tabs=${TABS.map(({ href, label }) => [href, label])} current=${tab.href} />
    <${tab.component} />`;
}
