import { html, render, useEffect, useRef, useState } from './lib.js';
import { can, request, session, useResource } from './api.js';
import { connect, connection, notifyChange, recentEvents } from './events.js';
import { forgetKeys } from './session-keys.js';
import { ActionButton, Empty, Icon, Overlays, closeDialog } from './components.js';
import { AlertsPage, OPEN_ALERTS } from './pages/alerts.js';
import { BucketsPage } from './pages/buckets.js';
import { ChartsPage } from './pages/charts.js';
import { QueryPage } from './pages/query.js';
import { KeysPage } from './pages/keys.js';
import { LoginPage, finishProviderLogin } from './pages/login.js';
import { OriginsPage } from './pages/origins.js';
import { OverviewPage } from './pages/overview.js';
import { PoliciesPage } from './pages/policies.js';
import { RetentionPage } from './pages/retention.js';
import { TasksPage } from './pages/tasks.js';

const SESSION_RETRY_MILLIS = 2_000;

const PAGES = [
  { name: '', title: 'Overview', icon: 'shield-check', component: OverviewPage },
  { name: 'buckets', title: 'Buckets', icon: 'bucket', component: BucketsPage },
  { name: 'origins', title: 'Nodes and origins', icon: 'hdd-stack', component: OriginsPage },
  { name: 'tasks', title: 'Tasks', icon: 'bandaid', component: TasksPage },
  { name: 'alerts', title: 'Alerts', icon: 'bell', component: AlertsPage },
  { name: 'charts', title: 'Charts', icon: 'graph-up', component: ChartsPage },
  { name: 'query', title: 'Query', icon: 'search', component: QueryPage },
  { name: 'keys', title: 'Access keys', icon: 'key', component: KeysPage, permission: 'admin' },
  { name: 'retention', title: 'Retention', icon: 'hourglass-split', component: RetentionPage },
  { name: 'policies', title: 'Policies', icon: 'sliders', component: PoliciesPage },
];

/** Parses `#/page?query`. */
function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const update = () => setHash(location.hash);
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const [path, query] = hash.replace(/^#\/?/, '').split('?');
  return { page: PAGES.find((page) => page.name === path), query: new URLSearchParams(query), hash };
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

async function signOut() {
  try {
    await request('DELETE', '/api/v1/session');
  } catch (error) {
    alert(`This browser is signed out, but the node could not end the session. ${error.message}`);
  }
  forgetKeys();
  session.set(null);
}

function Sidebar({ route, user }) {
  const [open, setOpen] = useState(false);
  const state = connection.use();
  const alerts = useResource(OPEN_ALERTS, ['alert']).data?.alerts ?? [];
  const unacknowledged = alerts.filter((alert) => !alert.acknowledged).length;
  useEffect(() => setOpen(false), [route.hash]);
  return html`
    <aside class="sidebar ${open ? 'open' : ''}">
      <div class="brand">
        <a href="#/"><img src="/ui/logo.svg" alt="" width="28" height="28" />Kintsugi</a>
        <span id="connection" class="connection ${state}" role="status">
          ${{ live: 'Live', connecting: 'Connecting', disconnected: 'Offline' }[state]}
        </span>
        <button class="btn btn-icon d-lg-none" aria-label="Menu" aria-expanded=${open} onClick=${() => setOpen(!open)}>
          <${Icon} name="list" />
        </button>
      </div>
      <nav aria-label="Main">
        ${PAGES.filter((page) => !page.permission || can(page.permission)).map((page) => html`
          <a href="#/${page.name}" aria-current=${page === route.page ? 'page' : null}>
            <${Icon} name=${page.icon} />${page.title}
            ${page.name === 'alerts' && unacknowledged > 0 && html`<span class="badge">${unacknowledged}</span>`}
          </a>`)}
        <a href="/docs"><${Icon} name="braces" />API reference</a>
      </nav>
      <div class="account">
        <div><strong>${user.user}</strong><span>Version ${user.version}</span></div>
        <${ThemeButton} />
        ${user.signed_in && html`
          <${ActionButton} style="btn-icon" action=${signOut}>
            <${Icon} name="box-arrow-right" /><span class="visually-hidden">Sign out</span>
          <//>`}
      </div>
    </aside>`;
}

function Shell({ user }) {
  const route = useRoute();
  const main = useRef();
  const disconnected = connection.use() === 'disconnected';
  useEffect(() => {
    // Reloading marks the data as outdated, or shows the login if the token was revoked.
    const disconnect = connect(() => notifyChange());
    return () => {
      disconnect();
      closeDialog();
      recentEvents.set([]);
    };
  }, []);
  useEffect(() => {
    document.title = `${route.page?.title ?? 'Not found'} · Kintsugi`;
    scrollTo(0, 0);
  }, [route.page]);
  useEffect(closeDialog, [route.hash]);
  return html`
    <button class="btn btn-primary skip-link visually-hidden-focusable" onClick=${() => main.current.focus()}>Skip to content</button>
    <${Sidebar} route=${route} user=${user} />
    <main ref=${main} tabindex="-1">
      ${disconnected && html`
        <div class="alert alert-warning" id="disconnected" role="alert">
          <span class="spinner-border spinner-border-sm me-2"></span>
          Disconnected from the node. Reconnecting; what you see may be out of date.
        </div>`}
      ${route.page
        ? html`<${route.page.component} query=${route.query} />`
        : html`<${Empty} icon="signpost-split" title="Page not found"><a href="#/">Go to the overview</a><//>`}
    </main>`;
}

function App() {
  const user = session.use();
  const [error, setError] = useState();
  const [loginError, setLoginError] = useState();
  useEffect(() => {
    const load = () =>
      request('GET', '/api/v1/session').then(session.set, (cause) => {
        if (cause.status === 401) return;
        if (cause.status === 403) session.set(null);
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
  return html`<${Shell} user=${user} /><${Overlays} />`;
}

render(html`<${App} />`, document.getElementById('app'));
