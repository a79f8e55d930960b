import { html, useEffect, useState } from '../lib.js';
import { request, session } from '../api.js';
import { Field, Form } from '../components.js';
import { saveKeys } from '../session-keys.js';

// Ties the provider's response to this browser. Unlike a cookie, no other port can replace it.
const LOGIN_KEY = 'login_key';

async function signIn(path, body, headers) {
  const user = await request('POST', path, body, headers);
  saveKeys(user);
  session.set(user);
}

const signInWithPassword = ({ user, password }) => signIn('/api/v1/login/password', { user, password });

const signInWithToken = ({ token }) => signIn('/api/v1/session', null, { Authorization: `Bearer ${token.trim()}` });

async function startProviderLogin() {
  const login = await request('POST', '/api/v1/login/oidc');
  localStorage.setItem(LOGIN_KEY, login.login_key);
  location.assign(login.authorization_url);
}

/** Opens a session if the identity provider has just sent the browser back. */
export async function finishProviderLogin() {
  const { state, code, error } = Object.fromEntries(new URLSearchParams(location.search));
  if (!state) return;
  history.replaceState(null, '', '/');
  const key = localStorage.getItem(LOGIN_KEY);
  localStorage.removeItem(LOGIN_KEY);
  if (!key) throw new Error('This browser did not start the login. Sign in again.');
  if (!code) throw new Error(`The provider refused the login (${/^\w{1,40}$/.test(error ?? '') ? error : 'no code'}).`);
  await signIn('/api/v1/login/oidc/callback', { login_key: key, state, code });
}

export function LoginPage({ notice }) {
  const [provider, setProvider] = useState();
  useEffect(() => {
    request('GET', '/api/v1/login').then((methods) => setProvider(methods.provider), () => {});
  }, []);
  return html`
    <main class="login">
      <div class="card">
        <img src="/ui/logo.svg" alt="" width="56" height="56" />
        <h1>Sign in to Kintsugi</h1>
        <p class="detail">Self-healing object storage</p>
        ${notice && html`<div class="alert alert-warning" role="alert">${notice}</div>`}
        ${provider && html`
          <div class="provider"><${Form} onSubmit=${startProviderLogin} submitLabel="Continue with ${provider}" /></div>
          <div class="separator">or</div>`}
        <${Form} onSubmit=${signInWithPassword} submitLabel="Sign in">
          <${Field} name="user" label="User" required autofocus autocomplete="username" autocapitalize="none" />
          <${Field} name="password" label="Password" type="password" required autocomplete="current-password" />
        <//>
        <div class="separator">or</div>
        <div class="token">
          <${Form} onSubmit=${signInWithToken} submitLabel="Sign in with a token">
            <${Field} name="token" label="API token" type="password" required pattern="[ -~]+"
              help=${html`Create one with <code>kintsugi tokens add</code>.`} />
          <//>
        </div>
      </div>
    </main>`;
}
