import { html } from '../lib.js';
import { request, url, useResource } from '../api.js';
import { ActionButton, Card, ConfirmButton, Detail, Dialog, DialogButton, Empty, Facts, Field, Form, FormDialog, Icon, Loaded, PageHeader, Status, Table, Time, showDialog } from '../components.js';
import * as format from '../format.js';

const PERMISSIONS = [
  ['monitoring:read', 'View status and alerts'],
  ['monitoring:read,monitoring:write', 'View status, manage alerts'],
  ['admin', 'Administrator'],
];
const GRANTS_HELP = 'bucket=level pairs, separated by commas. The levels are read, write and owner; team-* stands for all buckets with that prefix, and * for all.';

/** Shows a new secret. The API returns it only once. */
function SecretDialog({ title, items }) {
  const value = (text) => html`
    <code class="user-select-all me-2">${text}</code>
    ${navigator.clipboard && html`<${ActionButton} action=${() => navigator.clipboard.writeText(text)} done="Copied">Copy<//>`}`;
  return html`
    <${Dialog} title=${title}>
      <div class="outdated">Store the secret now. It cannot be shown again.</div>
      <${Facts} items=${items.map(([name, text]) => [name, value(text)])} />
    <//>`;
}

function CreateDialog({ title, onSubmit, lifetime, children }) {
  const users = useResource('/api/v1/users', [], 0).data?.users.map((user) => user.name) ?? ['admin'];
  return html`
    <${Dialog} title=${title}>
      <${Form} submitLabel="Create" onSubmit=${onSubmit}>
        <${Field} name="description" label="Description" placeholder="Nightly backup" />
        ${children}
        <${Field} half name="user" label="User" options=${users} value="admin" />
        <${Field} half name="expires_in" label="Expires in" value=${lifetime} help="For example 30d, or never." />
      <//>
    <//>`;
}

async function createKey(values) {
  const key = await request('POST', '/api/v1/keys', { ...values, grants: format.pairs(values.grants) });
  showDialog(html`<${SecretDialog} title="S3 key created" items=${[['Access key', key.access_key], ['Secret key', key.secret_key]]} />`);
}

async function createToken(values) {
  const { token } = await request('POST', '/api/v1/tokens', { ...values, permissions: format.list(values.permissions) });
  showDialog(html`<${SecretDialog} title="API token created" items=${[['Token', token]]} />`);
}

function Actions({ path, id, grants }) {
  const save = (values) => request('PUT', `${path}/grants`, { grants: format.pairs(values.grants) });
  const dialog = html`
    <${FormDialog} title="Bucket access of ${id}" submitLabel="Save" done="Access changed" onSubmit=${save}>
      <${Field} name="grants" label="Bucket access" value=${format.pairText(grants)} help=${GRANTS_HELP} />
    <//>`;
  return html`
    <${DialogButton} dialog=${dialog}>Edit access<//>
    <${ConfirmButton} label="Revoke" title="Revoke ${id}?" action=${() => request('DELETE', path)} done="Revoked ${id}">
      Clients that use it stop working within seconds. This cannot be undone.
    <//>`;
}

/** @param name `keys` or `tokens` */
function Credentials({ name, heading, idField, empty }) {
  const columns = [
    [heading, (row) => html`<code>${row[idField]}</code><${Detail}>${row.description}<//>`],
    ['User', (row) => row.user],
    ['Access', (row) => [...(row.permissions ?? []), format.pairText(row.grants)].filter(Boolean).join(', ') || 'None'],
    ['Created', (row) => html`<${Time} value=${row.created_at} />`],
    ['Expires', (row) => (row.expired ? html`<${Status} value="expired" tone="danger" />` : html`<${Time} value=${row.expires_at} fallback="Never" />`)],
    ['', (row) => html`<${Actions} path=${url`/api/v1/${name}/${row[idField]}`} id=${row[idField]} grants=${row.grants} />`, 'row-actions'],
  ];
  return html`
    <${Loaded} resource=${useResource(`/api/v1/${name}`)}>
      ${(data) => html`<${Table} rows=${data[name]} columns=${columns} rowKey=${(row) => row[idField]} empty=${empty} />`}
    <//>`;
}

export function KeysPage() {
  const keyDialog = html`
    <${CreateDialog} title="Create an S3 key" lifetime="never" onSubmit=${createKey}>
      <${Field} name="grants" label="Bucket access" required placeholder="photos=write, logs=read" help=${GRANTS_HELP} />
    <//>`;
  const tokenDialog = html`
    <${CreateDialog} title="Create an API token" lifetime="90d" onSubmit=${createToken}>
      <${Field} name="permissions" label="Permissions" options=${PERMISSIONS} />
    <//>`;
  return html`
    <${PageHeader} title="Access keys" subtitle="Keys are for S3 clients; tokens for the API and this dashboard">
      <${DialogButton} style="btn-default" dialog=${tokenDialog}>Create token<//>
      <${DialogButton} style="btn-primary" dialog=${keyDialog}><${Icon} name="plus-lg" /> Create S3 key<//>
    <//>
    <${Card} title="S3 keys" id="keys">
      <${Credentials} name="keys" heading="Access key" idField="access_key"
        empty=${html`<${Empty} icon="key" title="No S3 keys">A key from the node's configuration is not listed here.<//>`} />
    <//>
    <${Card} title="API tokens">
      <${Credentials} name="tokens" heading="Token" idField="id" empty=${html`<${Empty} icon="key" title="No API tokens" />`} />
    <//>`;
}
