import { html, useEffect, useRef, useState } from '../lib.js';
import { fieldError, onSignedIn, request, send, url } from '../api.js';
import { Field, Form, FormDialog } from '../components.js';
import { saveKeys } from '../session-keys.js';
import { BASE_PATH } from '../base.js';

// Ties the provider's response to this browser. Unlike a cookie, no other port can replace it.
const LOGIN_KEY = 'login_key';
const RETURN_TO = 'return_to';
const MIN_PASSWORD_LENGTH = 12;

function openSession(user) {
  saveKeys(user);
  onSignedIn(user);
}

async function signInWithPassword({ user, password }) {
  openSession(await send('POST', '/api/v1/login/password', { user, password }));
}

async function signInWithToken({ token }) {
  // People copy the whole line that the node printed.
  const bearer = token.trim().replace(/^KINTSUGI_TOKEN=/, '');
  openSession(await send('POST', '/api/v1/session', null, { Authorization: `Bearer ${bearer}` }));
}

async function startProviderLogin() {
  const login = await send('POST', '/api/v1/login/oidc' + (BASE_PATH && url`?path=${BASE_PATH}/`));
  localStorage.setItem(LOGIN_KEY, login.login_key);
  sessionStorage.setItem(RETURN_TO, location.hash);
  location.assign(login.authorization_url);
}

/** Opens a session if the identity provider has just sent the browser back. */
export async function finishProviderLogin() {
  const { state, code, error } = Object.fromEntries(new URLSearchParams(location.search));
  if (!state) return;
  history.replaceState(null, '', `./${sessionStorage.getItem(RETURN_TO) ?? ''}`);
  const key = localStorage.getItem(LOGIN_KEY);
  localStorage.removeItem(LOGIN_KEY);
  if (!key) throw new Error('This browser did not start the login. Sign in again.');
  if (!code) throw new Error(`The provider refused the login (${/^\w{1,40}$/.test(error ?? '') ? error : 'no code'}).`);
  openSession(await send('POST', '/api/v1/login/oidc/callback', { login_key: key, state, code }));
}

/** Leaving for the provider would discard the page that waits for the sign-in, so another tab goes. */
function ProviderLogin({ provider, inNewTab }) {
  return html`
    <div class="provider">
      ${inNewTab
        ? html`<footer><a class="btn btn-primary" href="./" target="_blank">Continue with ${provider} in a new tab</a></footer>`
        : html`<${Form} onSubmit=${startProviderLogin} submitLabel="Continue with ${provider}" />`}
    </div>
    <div class="separator">or</div>`;
}

const TOKEN_HELP = html`
  First time here? The node printed a token after <code>KINTSUGI_TOKEN=</code> when it first started;
  a cluster has it in <code>client.env</code>. On the node's host,
  <code>kintsugi tokens host DATA_DIR</code> prints one that lasts an hour.`;

/** @param expiredUser the name of the user whose session has ended */
function LoginCard({ notice, expiredUser }) {
  const [provider, setProvider] = useState();
  useEffect(() => {
    send('GET', '/api/v1/login').then((methods) => setProvider(methods.provider), () => {});
  }, []);
  return html`
    <div class="card">
      <img src="ui/logo.svg" alt="" width="56" height="56" />
      <h1>Sign in to Kintsugi</h1>
      <p class="detail">Self-healing object storage</p>
      ${notice && html`<div class="alert alert-warning" role="alert">${notice}</div>`}
      ${provider && html`<${ProviderLogin} provider=${provider} inNewTab=${Boolean(expiredUser)} />`}
      <${Form} onSubmit=${signInWithPassword} submitLabel="Sign in">
        <${Field} name="user" label="User" value=${expiredUser} required autofocus autocomplete="username" autocapitalize="none" />
        <${Field} name="password" label="Password" type="password" required autocomplete="current-password" />
      <//>
      <div class="separator">or</div>
      <div class="token">
        <${Form} onSubmit=${signInWithToken} submitLabel="Sign in with a token">
          <${Field} name="token" label="API token" type="password" required pattern="[ -~]+" help=${TOKEN_HELP} />
        <//>
      </div>
    </div>`;
}

export const LoginPage = ({ notice }) => html`<main class="login"><${LoginCard} notice=${notice} /></main>`;

/** Covers the page, including an open dialog, and leaves its forms and uploads as they are. */
export function SessionExpiredDialog({ user }) {
  const element = useRef();
  const show = () => element.current?.showModal();
  useEffect(show, []);
  const notice = `Your session has ended. Sign in as ${user} to continue where you were.`;
  return html`
    <dialog ref=${element} class="session-expired" aria-label="Sign in" closedby="none" onClose=${show}>
      <main class="login"><${LoginCard} notice=${notice} expiredUser=${user} /></main>
    </dialog>`;
}

/** The identity provider and the LDAP directory keep the passwords of their users. */
export const canHavePassword = (user) => user.signed_in && !/^(oidc|ldap):/.test(user.user);

/** A person from LDAP is known by an id, and has their account name in the credential. */
export const signInName = ({ user, credential }) => (user.startsWith('ldap:') ? decodeURIComponent(credential) : user);

/** @param reset true to set the password as an administrator, without giving the current one */
export function PasswordDialog({ user, reset }) {
  function save({ current, password, repeated }) {
    if (password !== repeated) throw fieldError('repeated', 'The two new passwords differ.');
    return reset
      ? request('PUT', url`/api/v1/users/${user}/password`, { password })
      : send('PUT', '/api/v1/login/password', { user, password: current, new_password: password });
  }
  const secret = { type: 'password', required: true, minlength: MIN_PASSWORD_LENGTH, autocomplete: 'new-password' };
  return html`
    <${FormDialog} title=${reset ? 'Set a password' : 'Change your password'} submitLabel="Save" done="Password saved" onSubmit=${save}>
      <${Field} name="user" label="User" value=${user} readonly autocomplete="username" />
      ${!reset && html`<${Field} name="current" label="Current password" type="password" required autocomplete="current-password" />`}
      <${Field} name="password" param="new_password" label="New password" help="At least ${MIN_PASSWORD_LENGTH} characters." ...${secret} />
      <${Field} name="repeated" label="New password again" ...${secret} />
    <//>`;
}
