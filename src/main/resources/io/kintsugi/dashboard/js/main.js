import { createStore, html, render, useEffect, useErrorBoundary, useRef, useState } from './lib.js';
import { can, onSignedIn, send, session, sessionExpired, useResource } from './api.js';
import { connect, connection, notifyChange, recentEvents } from './events.js';
import { forgetKeys } from './session-keys.js';
import { ActionButton, DialogButton, Empty, Icon, Overlays, closeDialog } from './components.js';
import { RiskDialog } from './risk-dialog.js';
import { UploadPanel } from './uploads/panel.js';
import { AlertsPage, OPEN_ALERTS } from './pages/alerts.js';
import { AuditPage } from './pages/audit.js';
import { BucketsPage } from './pages/buckets.js';
import { ChartsPage } from './pages/charts.js';
import { QueryPage } from './pages/query.js';
import { RequestsPage } from './pages/requests.js';
import { ImportPage } from './pages/imports.js';
import { IntegrationsPage } from './pages/integrations.js';
import { KeysPage, OwnKeysPage } from './pages/keys.js';
import { LoginPage, PasswordDialog, SessionExpiredDialog, canHavePassword, finishProviderLogin, signInName } from './pages/login.js';
import { OriginsPage } from './pages/origins.js';
import { OverviewPage } from './pages/overview.js';
import { PoliciesPage } from './pages/policies.js';
import { ExpiryPage } from './pages/expiry.js';
import { ReplicationPage } from './pages/replication.js';
import { SystemPage } from './pages/system.js';
import { TasksPage } from './pages/tasks.js';
import { UsersPage } from './pages/users.js';

const SESSION_RETRY_MILLIS = 2_000;
const MONITOR = 'monitoring:read';

const managesOwnKeys = () => session.get().credential.startsWith('password:') && !can('admin');

/** A page needs `monitoring:read` unless it names another permission, or null for none. */
const PAGES = [
  { name: '', title: 'Overview', icon: 'shield-check', component: OverviewPage },
  { name: 'buckets', title: 'Buckets', icon: 'bucket', component: BucketsPage, permission: null },
  { name: 'my-keys', title: 'My access keys', icon: 'key', component: OwnKeysPage, permission: null, isOffered: managesOwnKeys },
  { section: 'Storage', name: 'origins', title: 'Nodes and origins', icon: 'hdd-stack', component: OriginsPage },
  { section: 'Storage', name: 'tasks', title: 'Tasks', icon: 'bandaid', component: TasksPage },
  { section: 'Storage', name: 'expiry', title: 'Expiry', icon: 'hourglass-split', component: ExpiryPage },
  { section: 'Storage', name: 'policies', title: 'Scan and heal', icon: 'sliders', component: PoliciesPage },
  { section: 'Monitoring', name: 'alerts', title: 'Alerts', icon: 'bell', component: AlertsPage },
  { section: 'Monitoring', name: 'requests', title: 'Requests', icon: 'arrow-left-right', component: RequestsPage, permission: 'admin' },
  { section: 'Monitoring', name: 'charts', title: 'Charts', icon: 'graph-up', component: ChartsPage },
  { section: 'Monitoring', name: 'query', title: 'Query', icon: 'search', component: QueryPage },
  { section: 'Administration', name: 'keys', title: 'Access keys', icon: 'key', component: KeysPage, permission: 'admin' },
  { section: 'Administration', name: 'users', title: 'Users', icon: 'people', component: UsersPage, permission: 'admin' },
  { section: 'Administration', name: 'import', title: 'Import', icon: 'box-arrow-in-down', component: ImportPage, permission: 'admin' },
  { section: 'Administration', name: 'replication', title: 'Replication', icon: 'arrow-repeat', component: ReplicationPage, permission: 'admin' },
  { section: 'Administration', name: 'integrations', title: 'Integrations', icon: 'plug', component: IntegrationsPage, permission: 'admin' },
  { section: 'Administration', name: 'audit', title: 'Audit log', icon: 'journal-text', component: AuditPage, permission: 'admin' },
  { section: 'Administration', name: 'system', title: 'System', icon: 'gear', component: SystemPage },
];

const canOpen = ({ permission = MONITOR, isOffered = () => true }) => (permission === null || can(permission)) && isOffered();

/** Parses `#/page?query`. The start page is the first that the user may open. */
function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = () => setHash(location.hash);
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const [path, query] = hash.replace(/^#\/?/, '').split('?');
  return { page: PAGES.find((page) => (path ? page.name === path : canOpen(page))), query: new URLSearchParams(query), hash };
}

function ThemeButton() {
  const root = document.documentElement.dataset;
  const [theme, setTheme] = useState(root.bsTheme);
  const other = theme === 'dark' ? 'light' : 'dark';
  function toggle() {
    root.bsTheme = other;
    localStorage.setItem('theme', other);
    setTheme(other);
    notifyChange('theme');
  }
  return html`
    <button class="btn btn-icon" id="theme" aria-label="Use the ${other} theme" title="Use the ${other} theme" onClick=${toggle}>
      <${Icon} name=${theme === 'dark' ? 'sun' : 'moon-stars'} />
    </button>`;
}

/** Calls that fail meanwhile must not ask for a new sign-in. */
const signingOut = createStore(false);

async function signOut() {
  signingOut.set(true);
  try {
    await send('DELETE', '/api/v1/session');
  } catch (error) {
    alert(`This browser is signed out, but the node could not end the session. ${error.message}`);
  }
  forgetKeys();
  session.set(null);
  signingOut.set(false);
}

function Navigation({ route }) {
  const alerts = useResource(can(MONITOR) ? OPEN_ALERTS : null, ['alert']).data?.alerts ?? [];
  const unacknowledged = alerts.filter((alert) => !alert.acknowledged && !alert.clear_since).length;
  const sections = Map.groupBy(PAGES.filter(canOpen), (page) => page.section);
  return html`
    <nav aria-label="Main">
      ${[...sections].map(([section, pages]) => html`
        ${section && html`<div class="section">${section}</div>`}
        ${pages.map((page) => html`
          <a href="#/${page.name}" aria-current=${page === route.page ? 'page' : null}>
            <${Icon} name=${page.icon} />${page.title}
            ${page.name === 'alerts' && unacknowledged > 0 && html`<span class="badge">${unacknowledged}</span>`}
          </a>`)}`)}
      ${can(MONITOR) && html`<a href="docs" target="_blank"><${Icon} name="braces" />API reference</a>`}
    </nav>`;
}

function Account({ user }) {
  return html`
    <div class="account">
      <div><strong>${signInName(user)}</strong><span>Version ${user.version}</span></div>
      <${ThemeButton} />
      ${canHavePassword(user) && html`
        <${DialogButton} style="btn-icon" label="Change your password" dialog=${html`<${PasswordDialog} user=${user.user} />`}>
          <${Icon} name="person-lock" />
        <//>`}
      ${user.signed_in && html`
        <${ActionButton} style="btn-icon" action=${signOut}>
          <span title="Sign out"><${Icon} name="box-arrow-right" /></span><span class="visually-hidden">Sign out</span>
        <//>`}
    </div>`;
}

function Sidebar({ route, user }) {
  const [open, setOpen] = useState(false);
  const state = connection.use();
  useEffect(() => setOpen(false), [route.hash]);
  return html`
    <aside class="sidebar ${open ? 'open' : ''}">
      <div class="sidebar-content">
        <div class="brand">
          <a href="#/"><img src="ui/logo.svg" alt="" width="28" height="28" />Kintsugi</a>
          ${can(MONITOR) && html`
            <span id="connection" class="connection ${state}" role="status">
              ${{ live: 'Live', connecting: 'Connecting', disconnected: 'Offline' }[state]}
            </span>`}
          <button class="btn btn-icon d-lg-none" aria-label="Menu" aria-expanded=${open} onClick=${() => setOpen(!open)}>
            <${Icon} name="list" />
          </button>
        </div>
        <${Navigation} route=${route} />
        <${Account} user=${user} />
      </div>
    </aside>`;
}

/** Shows the page of the route. A page that throws leaves the navigation working. */
function Page({ route: { page, query, hash } }) {
  const [error, reset] = useErrorBoundary((cause) => console.error(cause));
  useEffect(reset, [hash]);
  const notice = (icon, title, text) => html`
    <h1 class="visually-hidden">${title}</h1>
    <${Empty} icon=${icon} title=${title}>${text} <a href="#/">Go to the start page.</a><//>`;
  if (!page) return notice('signpost-split', 'Page not found');
  if (!canOpen(page)) return notice('lock', 'You may not open this page', 'An administrator can give you access.');
  if (error) return notice('exclamation-octagon', 'This page could not be shown', `${error.message}.`);
  return html`<${page.component} query=${query} />`;
}

function Shell({ user, expired }) {
  const route = useRoute();
  const main = useRef();
  const listens = can(MONITOR) && !expired;
  const disconnected = connection.use() === 'disconnected' && listens;
  // Reloading marks the data as outdated, or shows the login if the token was revoked.
  useEffect(() => (listens ? connect(() => notifyChange()) : undefined), [listens]);
  useEffect(() => () => {
    closeDialog();
    recentEvents.set([]);
  }, []);
  useEffect(() => {
    document.title = `${route.page?.title ?? 'Not found'} · Kintsugi`;
    scrollTo(0, 0);
  }, [route.page]);
  useEffect(closeDialog, [route.hash]);
  return html`
    <div class="frame">
      <button class="btn btn-primary skip-link visually-hidden-focusable" onClick=${() => main.current.focus()}>Skip to content</button>
      <${Sidebar} route=${route} user=${user} />
      <main ref=${main} tabindex="-1">
        ${disconnected && html`
          <div class="alert alert-warning" id="disconnected" role="alert">
            <span class="spinner-border spinner-border-sm me-2"></span>
            Disconnected from the node. Reconnecting; what you see may be out of date.
          </div>`}
        <${Page} route=${route} />
      </main>
    </div>`;
}

function App() {
  const user = session.use();
  const leaving = signingOut.use();
  const expired = sessionExpired.use() && !leaving;
  const [error, setError] = useState();
  const [loginError, setLoginError] = useState();
  useEffect(() => {
    const load = () =>
      send('GET', '/api/v1/session').then(onSignedIn, (cause) => {
        if (cause.status === 401 || cause.status === 403) session.set(null);
        else setTimeout(load, SESSION_RETRY_MILLIS);
        setError(cause);
      });
    finishProviderLogin().catch(setLoginError).then(load);
  }, []);
  useEffect(() => {
    if (user) setLoginError();
  }, [user]);
  if (user === null) return html`<${LoginPage} notice=${loginError?.message ?? (error?.status === 403 && error.message)} />`;
  if (!user) return error && html`<${Empty} icon="plug" title="Waiting for the node">${error.message}<//>`;
  return html`
    ${expired && html`<${SessionExpiredDialog} user=${signInName(user)} />`}
    <${Shell} user=${user} expired=${expired} /><${UploadPanel} hidden=${expired} /><${Overlays} /><${RiskDialog} />`;
}

render(html`<${App} />`, document.getElementById('app'));
