import { html } from '../lib.js';
import { request, session } from '../api.js';
import { Field, Form } from '../components.js';
import { saveKeys } from '../session-keys.js';

async function signIn({ token }) {
  const headers = { Authorization: `Bearer ${token.trim()}` };
  const user = await request('POST', '/api/v1/session', null, headers);
  saveKeys(user);
  session.set(user);
}

export const LoginPage = ({ notice }) => html`
  <main class="login">
    <div class="card">
      <img src="/ui/logo.svg" alt="" width="56" height="56" />
      <h1>Sign in to Kintsugi</h1>
      <p class="detail">Self-healing object storage</p>
      ${notice && html`<div class="alert alert-warning" role="alert">${notice}</div>`}
      <${Form} onSubmit=${signIn} submitLabel="Sign in">
        <${Field} name="token" label="API token" type="password" required autofocus pattern="[ -~]+"
          autocomplete="current-password"
          help=${html`Create one with <code>kintsugi tokens add</code>.`} />
      <//>
    </div>
  </main>`;
