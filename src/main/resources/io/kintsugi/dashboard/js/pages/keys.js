import { html, useState } from '../lib.js';
import { request, session, url, useResource } from '../api.js';
import {
  ActionButton, ActionMenu, Card, ConfirmButton, Detail, DialogButton, Empty, Field, FormDialog, Icon, Loaded, PageHeader, Status, Time, showDialog,
} from '../components.js';
import { FilteredTable, useLongList } from '../filtered-table.js';
import * as format from '../format.js';
import { GrantList, GrantPicker, toGrants, toRows } from '../access/grants.js';
import { ADMIN_USER, LockoutWarning, PermissionChoices, permissionLabels } from '../access/permissions.js';
import { readable } from '../access/policy-templates.js';
import { NewKeyDialog, NewTokenDialog } from '../access/secret-dialogs.js';

const LIFETIMES = [['1d', '1 day'], ['7d', '7 days'], ['30d', '30 days'], ['90d', '90 days'], ['365d', '1 year'], ['never', 'Never']];
const DAY_MILLIS = 86_400_000;

const idOf = (credential) => credential.access_key ?? credential.id;

function lifetimeOf({ created_at: created, expires_at: expires }) {
  return expires ? `${Math.max(1, Math.round((Date.parse(expires) - Date.parse(created)) / DAY_MILLIS))}d` : 'never';
}

/** The fields that keys and tokens share. `previous` is the credential that is being rotated. */
function CredentialFields({ previous, lifetime, children }) {
  const [user, setUser] = useState(previous?.user ?? ADMIN_USER);
  const users = useResource('/api/v1/users', [], 0).data?.users.map(({ name }) => name) ?? [user];
  const expiry = previous ? lifetimeOf(previous) : lifetime;
  const lifetimes = LIFETIMES.some(([value]) => value === expiry) ? LIFETIMES : [[expiry, `${parseInt(expiry)} days`], ...LIFETIMES];
  return html`
    ${previous && html`
      <p class="full">
        This creates a replacement with the same access. <code>${idOf(previous)}</code> is not affected: revoke it once its clients have switched.
      </p>`}
    <${Field} name="description" label="Description" value=${previous?.description} placeholder="Nightly backup" maxlength="200" />
    ${children}
    <${Field} half key=${users.join()} name="user" label="User" options=${users} value=${user} onChange=${(event) => setUser(event.target.value)}
      help=${user !== ADMIN_USER && "The user's policies apply too."} />
    <${Field} half name="expires_in" label="Expires after" options=${lifetimes} value=${expiry} />`;
}

const NarrowingPolicyField = ({ value }) => html`
  <${Field} name="policy" type="textarea" rows="5" label="Limit it with a policy" value=${value}
    help="An access policy in JSON that must also allow each request. It cannot be changed later." />`;

/**
 * Creates an S3 key, and then shows it with the settings for clients.
 *
 * @param bucket a bucket to preselect write access to
 * @param previous a key whose access is copied
 */
export function CreateKeyDialog({ bucket, previous }) {
  const [rows, setRows] = useState(() => toRows(previous?.grants ?? (bucket ? { [bucket]: 'write' } : {})));
  async function create(values) {
    const grants = toGrants(rows);
    if (values.user === ADMIN_USER && !Object.keys(grants).length) throw new Error('Choose a bucket that the key may use, or * for all.');
    const credential = await request('POST', '/api/v1/keys', { ...values, grants });
    showDialog(html`<${NewKeyDialog} credential=${credential} />`);
  }
  return html`
    <${FormDialog} title=${previous ? 'Rotate an S3 key' : 'Create an S3 key'} submitLabel="Create" onSubmit=${create}>
      <${CredentialFields} previous=${previous} lifetime="never"><${GrantPicker} rows=${rows} onChange=${setRows} /><//>
      <details class="full more-fields" open=${Boolean(previous?.policy)}>
        <summary>More options</summary>
        <div class="fields">
          <${Field} half name="access_key" label="Access key" placeholder="Generated" help="To keep the key that an application has." />
          <${Field} half name="secret_key" label="Secret key" placeholder="Generated" minlength="8" spellcheck=${false} />
          <${NarrowingPolicyField} value=${previous?.policy} />
        </div>
      </details>
    <//>`;
}

function CreateTokenDialog({ previous }) {
  const [rows, setRows] = useState(() => toRows(previous?.grants));
  async function create(values) {
    const token = await request('POST', '/api/v1/tokens', { ...values, grants: toGrants(rows) });
    showDialog(html`<${NewTokenDialog} token=${token} />`);
  }
  return html`
    <${FormDialog} title=${previous ? 'Rotate an API token' : 'Create an API token'} submitLabel="Create" onSubmit=${create}>
      <${CredentialFields} previous=${previous} lifetime="90d">
        <${PermissionChoices} value=${previous?.permissions ?? ['monitoring:read']} />
        <${GrantPicker} rows=${rows} onChange=${setRows} help="Optional: for objects in the API and the dashboard." />
      <//>
      <details class="full more-fields" open=${Boolean(previous?.policy)}>
        <summary>More options</summary>
        <div class="fields"><${NarrowingPolicyField} value=${previous?.policy} /></div>
      </details>
    <//>`;
}

function GrantsDialog({ credential, save }) {
  const [rows, setRows] = useState(() => toRows(credential.grants));
  return html`
    <${FormDialog} title="Edit ${idOf(credential)}" submitLabel="Save" done="Access changed" onSubmit=${() => save({ grants: toGrants(rows) })}>
      <${GrantPicker} rows=${rows} onChange=${setRows} help="Clients get the new access within two seconds." />
      ${credential.policy && html`
        <${Field} type="textarea" readonly label="Also limited by this policy" value=${readable(credential.policy)} />`}
    <//>`;
}

function KeyActions({ credential }) {
  const id = credential.access_key;
  const save = (body) => request('PUT', url`/api/v1/keys/${id}/grants`, body);
  const setDisabled = (disabled) => request('PATCH', url`/api/v1/keys/${id}`, { disabled });
  return html`
    ${!credential.declared && html`
      <${DialogButton} dialog=${html`<${GrantsDialog} credential=${credential} save=${save} />`}>Edit<//>
      <${DialogButton} dialog=${html`<${CreateKeyDialog} previous=${credential} />`}>Rotate<//>`}
    ${credential.disabled
      ? html`<${ActionButton} action=${() => setDisabled(false)} done="Enabled ${id}">Enable<//>`
      : html`
        <${ConfirmButton} label="Disable" title="Disable ${id}?" action=${() => setDisabled(true)} done="Disabled ${id}">
          Clients and links that use this key stop working within two seconds, until you enable it again.
          Its temporary keys and sessions, and a password that was chosen with its secret, end for good.
        <//>`}
    <${ConfirmButton} label="Revoke temporary keys" title="Revoke the temporary keys of ${id}?" done="Revoked the temporary keys of ${id}"
      action=${() => request('DELETE', url`/api/v1/keys/${id}/temporary-keys`)}>
      All temporary keys that this key has obtained stop working within two seconds. It can obtain new ones.
    <//>
    ${!credential.declared && html`
      <${ConfirmButton} label="Revoke" title="Revoke ${id}?" action=${() => request('DELETE', url`/api/v1/keys/${id}`)} done="Revoked ${id}">
        Clients that use this key stop working within two seconds, and so do the links and temporary keys made with it. This cannot be undone.
      <//>`}`;
}

const isCurrentToken = (token) => token.id === session.get()?.credential;

function TokenActions({ credential }) {
  const { id } = credential;
  const save = (body) => request('PUT', url`/api/v1/tokens/${id}/grants`, body);
  const current = isCurrentToken(credential);
  return html`
    <${DialogButton} dialog=${html`<${GrantsDialog} credential=${credential} save=${save} />`}>Edit<//>
    <${DialogButton} dialog=${html`<${CreateTokenDialog} previous=${credential} />`}>Rotate<//>
    <${ConfirmButton} label="Revoke" title="Revoke ${id}?" confirmName=${current && id} done="Revoked ${id}"
      action=${() => request('DELETE', url`/api/v1/tokens/${id}`)}>
      Programs that use this token stop working within two seconds, and browsers that signed in with it are signed out. This cannot be undone.
      ${current && html`<${LockoutWarning}>You are signed in with this token.<//>`}
    <//>`;
}

const Subject = ({ credential }) => html`
  <code>${idOf(credential)}</code>${' '}
  ${credential.id && isCurrentToken(credential) && html`<${Status} tone="info">This session<//>`}
  <${Detail}>${credential.declared ? 'Declared in the configuration; change or remove it there' : credential.description}<//>
  <${Detail}>Created <${Time} value=${credential.created_at} />${credential.created_by && html` with <span class="identifier">${credential.created_by}</span>`}<//>`;

function Access({ credential: { permissions = [], grants, policy, user_policies: attached = [] } }) {
  const own = permissions.length + Object.keys(grants).length > 0;
  return html`
    <div>${permissionLabels(permissions).join(', ')}</div>
    <${GrantList} grants=${grants} />
    ${attached.length > 0 ? html`<div>The user's policies: ${format.someOf(attached)}</div>` : !own && 'No grant or policy'}
    <${Detail}>${policy && 'Limited by a policy'}<//>`;
}

const STATE_HINTS = {
  unusable: "Its secret cannot be decrypted, or the node's configured key has this name",
  fenced: 'Restricted until the catalog is rebuilt',
};

const State = ({ state = 'unknown' }) => html`
  <${Status} value=${state} tone=${state === 'active' ? 'success' : 'warning'} /><${Detail}>${STATE_HINTS[state]}<//>`;

function CredentialTable({ heading, actions, ...table }) {
  const columns = [
    [heading, (row) => html`<${Subject} credential=${row} />`, 'subject', idOf],
    ['User', (row) => html`<span class="identifier">${row.user}</span>`, '', 'user'],
    ['Access', (row) => html`<${Access} credential=${row} />`],
    ['State', (row) => html`<${State} state=${row.state} />`, '', 'state'],
    ['Last used', (row) => html`<${Time} value=${row.last_used_at} fallback="Not seen" />`, 'text-nowrap', 'last_used_at'],
    ['Expires', (row) => html`<${Time} value=${row.expires_at} fallback="Never" />`, '', 'expires_at'],
    ['', (row) => html`<${ActionMenu} subject=${idOf(row)}><${actions} credential=${row} /><//>`, 'row-actions'],
  ];
  const textOf = (row) => [idOf(row), row.user, row.description, ...Object.keys(row.grants), ...(row.user_policies ?? []), row.state];
  return html`<${FilteredTable} columns=${columns} rowKey=${idOf} textOf=${textOf} ...${table} />`;
}

export function KeysPage({ query }) {
  const filter = query.get('filter') ?? '';
  const keys = useLongList('/api/v1/keys', 'keys');
  const tokens = useLongList('/api/v1/tokens', 'tokens');
  return html`
    <${PageHeader} title="Access keys" subtitle="Keys are for S3 clients; tokens for the API and this dashboard">
      <${DialogButton} style="btn-default" dialog=${html`<${CreateTokenDialog} />`}>Create token<//>
      <${DialogButton} style="btn-primary" dialog=${html`<${CreateKeyDialog} />`}><${Icon} name="plus-lg" /> Create S3 key<//>
    <//>
    <${Card} title="S3 keys" id="keys">
      <${Loaded} resource=${keys}>
        ${(data) => html`
          <${CredentialTable} key=${filter} heading="Access key" noun="keys" rows=${data.keys} loadRest=${keys.loadRest} actions=${KeyActions} initialFilter=${filter}
            empty=${html`<${Empty} icon="key" title="No S3 keys">An administrator's key from the node's configuration is not listed here.<//>`} />`}
      <//>
    <//>
    <${Card} title="API tokens" id="tokens">
      <${Loaded} resource=${tokens}>
        ${(data) => html`
          <${CredentialTable} key=${filter} heading="Token" noun="tokens" rows=${data.tokens} loadRest=${tokens.loadRest} actions=${TokenActions} initialFilter=${filter}
            empty=${html`<${Empty} icon="key" title="No API tokens">A token from the node's configuration is not listed here.<//>`} />`}
      <//>
    <//>`;
}

function CreateOwnKeyDialog() {
  async function create(values) {
    const credential = await request('POST', '/api/v1/session/keys', values);
    showDialog(html`<${NewKeyDialog} credential=${credential} />`);
  }
  return html`
    <${FormDialog} title="Create an S3 key" submitLabel="Create" onSubmit=${create}>
      <${Field} half name="description" label="Description" placeholder="Nightly backup" maxlength="200" />
      <${Field} half name="expires_in" label="Expires after" options=${LIFETIMES} value="never" />
      <details class="full more-fields">
        <summary>More options</summary>
        <div class="fields"><${NarrowingPolicyField} /></div>
      </details>
    <//>`;
}

const OwnKeyActions = ({ credential: { access_key: id } }) => html`
  <${ConfirmButton} label="Revoke" title="Revoke ${id}?" action=${() => request('DELETE', url`/api/v1/session/keys/${id}`)} done="Revoked ${id}">
    Clients that use this key stop working within two seconds. This cannot be undone.
    ${id.toLowerCase() === session.get().user && html`<${LockoutWarning}>Only an administrator can revoke the key with which you sign in.<//>`}
  <//>`;

export function OwnKeysPage() {
  const keys = useResource('/api/v1/session/keys');
  return html`
    <${PageHeader} title="My access keys" subtitle="S3 clients that use them can do what your policies allow">
      <${DialogButton} style="btn-primary" dialog=${html`<${CreateOwnKeyDialog} />`}><${Icon} name="plus-lg" /> Create S3 key<//>
    <//>
    <${Card} id="keys">
      <${Loaded} resource=${keys}>
        ${(data) => html`
          <${CredentialTable} heading="Access key" noun="keys" rows=${data.keys} actions=${OwnKeyActions}
            empty=${html`<${Empty} icon="key" title="No S3 keys" />`} />`}
      <//>
    <//>`;
}
