import { html } from '../lib.js';
import { DialogButton, Icon, PageHeader } from '../components.js';
import { NotificationTargets, TargetDialog } from './notification-targets.js';

export const IntegrationsPage = () => html`
  <${PageHeader} title="Integrations" subtitle="Send bucket events to applications">
    <${DialogButton} style="btn-primary" dialog=${html`<${TargetDialog} />`}><${Icon} name="plus-lg" /> Add target<//>
  <//>
  <${NotificationTargets} />`;
