// Links with which anybody can download one object for a while.
import { html } from '../lib.js';
import { request, url } from '../api.js';
import { Copyable, Detail, Dialog, DialogButton, Field, FormDialog, closeDialog, showDialog } from '../components.js';
import { parameters, visibleName } from './location.js';
import { nodeUrl } from '../base.js';

const MINUTES = { minutes: 1, hours: 60, days: 24 * 60 };
const MAX_MINUTES = 7 * MINUTES.days;
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '[::1]'];

function EndingEarly({ bucket, version }) {
  const byContent = bucket.isTree ? 'delete or change the file' : version ? 'delete this version' : 'delete or replace the object';
  return html`
    <p class="full detail">
      To end the link early, ${byContent}. All of your links end when the password or token that you signed in with is changed or
      revoked, or when you lose access. Signing out does not end them.
    </p>`;
}

const LinkDialog = ({ bucket, version, link }) => html`
  <${Dialog} title="Your link is ready">
    <div class="fields">
      <div class="full" id="share-link"><${Copyable} block text=${nodeUrl(link.path)} /></div>
      <div class="full">
        It works until <strong>${new Date(link.expires_at).toLocaleString()}</strong>, and is not shown again.
        <${Detail}>
          ${LOCAL_HOSTS.includes(location.hostname) && `Others cannot reach ${location.hostname}. Replace it with the address of any node.`}
        <//>
      </div>
      <${EndingEarly} bucket=${bucket} version=${version} />
    </div>
    <footer><button class="btn btn-default" onClick=${closeDialog}>Done</button></footer>
  <//>`;

function ShareDialog({ bucket, objectKey: key, version }) {
  async function create({ amount, unit }) {
    const minutes = amount * MINUTES[unit];
    if (minutes > MAX_MINUTES) throw new Error('A link can last 7 days at most.');
    const body = { expires_in: `${minutes}m` };
    const link = await (bucket.isTree
      ? request('POST', url`/api/v1/trees/${bucket.name}/share?key=${key}`, body)
      : request('POST', url`/api/v1/buckets/${bucket.name}/share?key=${key}` + parameters({ version_id: version }), body));
    showDialog(html`<${LinkDialog} bucket=${bucket} version=${version} link=${link} />`);
  }
  return html`
    <${FormDialog} title="Share with a link" submitLabel="Create link" onSubmit=${create}>
      <p class="full">
        Anybody who has the link can download ${version && 'this version of '}<strong>${visibleName(key)}</strong> without signing in.
      </p>
      <${Field} half name="amount" label="Expires after" type="number" min="1" value="1" required help="7 days at most." />
      <${Field} half name="unit" label="Unit" options=${Object.keys(MINUTES)} value="days" />
      <${EndingEarly} bucket=${bucket} version=${version} />
    <//>`;
}

export const ShareButton = ({ style, ...object }) =>
  html`<${DialogButton} style=${style} dialog=${html`<${ShareDialog} ...${object} />`}>Share<//>`;
