import { html, useRef, useState } from '../lib.js';
import { fieldError, request, session, url, useResource } from '../api.js';
import {
  ActionButton, ActionMenu, Card, Choices, ConfirmButton, Detail, DialogButton, Empty, Field, FormDialog, Icon, Loaded, PageHeader, Status, Tabs,
  Time, showDialog,
} from '../components.js';
import { FilteredTable, LoadingRest, useLongList } from '../filtered-table.js';
import * as format from '../format.js';
import { GrantPicker, toGrants, toRows } from '../access/grants.js';
import {
  ADMIN_USER, LockoutWarning, PermissionChoices, isAdministrator, isSignedInAs, nameChanges, permissionLabels, useLockoutCheck,
} from '../access/permissions.js';
import { grantsOf, grantsPolicy, ownPolicyName } from '../access/policy-templates.js';
import { AccessPolicies, PolicyDialog, policyOptions } from './access-policies.js';
import { toLimit } from './bucket-general.js';
import { GroupDialog, Groups } from './groups.js';
import { LdapTestDialog } from './ldap-test.js';

const MIN_PASSWORD_LENGTH = 12;

const loadUser = async (name) => (await request('GET', '/api/v1/users')).users.find((user) => user.name === name);
const setPassword = (name, password) => request('PUT', url`/api/v1/users/${name}/password`, { password });
const changeUser = (name, change) => request('PATCH', url`/api/v1/users/${name}`, change);

const PasswordField = (attributes) => html`
  <${Field} name="password" type="password" autocomplete="new-password" minlength=${MIN_PASSWORD_LENGTH} maxlength="256" ...${attributes} />`;

/**
 * Returns the grants that the user's own policy stands for. Returns null if that name belongs to a
 * policy that was written by hand, or that is not attached to this user alone.
 */
async function loadOwnGrants(name) {
  const policy = await request('GET', url`/api/v1/access-policies/${ownPolicyName(name)}`).catch((error) => {
    if (error.status !== 404) throw error;
  });
  if (!policy) return {};
  return !policy.groups.length && policy.users.join() === name ? grantsOf(policy.document) : null;
}

const removeOwnPolicy = (name) => request('DELETE', url`/api/v1/access-policies/${ownPolicyName(name)}`).catch((error) => {
  if (error.status !== 404) throw error;
});

/** Saves a user's rights. `grants` is null to leave the user's own policy alone. Can be repeated. */
async function saveRights(user, values, grants) {
  const own = ownPolicyName(user.name);
  const hasGrants = Object.keys(grants ?? {}).length > 0;
  if (hasGrants) await request('PUT', url`/api/v1/access-policies/${own}`, { document: grantsPolicy(grants) });
  const policies = [...(values.policies ?? []), ...(hasGrants ? [own] : [])];
  const samePermissions = [...values.permissions].sort().join() === [...user.permissions].sort().join();
  await changeUser(user.name, {
    permissions: samePermissions ? undefined : values.permissions,
    ...nameChanges('groups', user.groups, values.groups),
    ...nameChanges('policies', user.policies.filter((name) => !user.declared_policies.includes(name)), policies),
  });
  if (grants && !hasGrants && user.policies.includes(own)) await removeOwnPolicy(user.name);
}

/** @param rows null if the user's own policy cannot be shown as grants; it is then listed like any other */
function RightsFields({ user, directory, rows, setRows }) {
  const fixed = [...user.declared_policies, ...(rows ? [ownPolicyName(user.name)] : [])];
  return html`
    ${rows && html`
      <${GrantPicker} rows=${rows} onChange=${setRows} help="Applies to the user's sign-in, keys and tokens, and is kept as a policy of this user." />`}
    <${PermissionChoices} value=${user.permissions} />
    <${Choices} name="groups" label="Groups" options=${directory.groups.map(({ name }) => name)} value=${user.groups} empty="There are no groups yet." />
    <${Choices} name="policies" label="Access policies" value=${user.policies}
      options=${policyOptions(directory.policies.filter(({ name }) => !fixed.includes(name)))} />
    ${user.declared_policies.length > 0 && html`
      <p class="full detail">The configuration also attaches ${user.declared_policies.join(', ')}. Change that there.</p>`}`;
}

function CreateUserDialog({ directory }) {
  const blank = { name: '', permissions: [], groups: [], policies: [], declared_policies: [] };
  const [rows, setRows] = useState(() => toRows());
  // Creating takes several calls. If one fails, the next attempt continues with the same user.
  const [created, setCreated] = useState();
  const unanswered = useRef();
  async function createAccount(name) {
    try {
      await request('POST', '/api/v1/users', { name });
    } catch (error) {
      const known = directory.users.some((user) => user.name === name);
      if (!known && (!error.status || error.status >= 500)) unanswered.current = name;
      if (error.status !== 409 || unanswered.current !== name) throw error;
    }
    setCreated(name);
  }
  async function create(values) {
    const { name, password } = values;
    const grants = toGrants(rows);
    const hasGrants = Object.keys(grants).length > 0;
    if (!created) {
      if (hasGrants && directory.policies.some((policy) => policy.name === ownPolicyName(name))) {
        throw new Error(`The policy ${ownPolicyName(name)} exists already. Attach it instead of choosing buckets.`);
      }
      await createAccount(name);
    }
    const user = created ? await loadUser(name) : null;
    await saveRights(user ?? { ...blank, name }, values, hasGrants ? grants : null);
    if (password) await setPassword(name, password);
  }
  return html`
    <${FormDialog} title="Create a user" submitLabel="Create" done="User created" onSubmit=${create}>
      <${Field} half name="name" label="Name" required readonly=${Boolean(created)} autocapitalize="none"
        help=${created ? 'The user exists now. Create saves the rest.' : 'Lower-case letters, digits and . _ @ -'} />
      <${PasswordField} half label="Password (optional)" help="For this dashboard. At least ${MIN_PASSWORD_LENGTH} characters." />
      <${RightsFields} user=${blank} directory=${directory} rows=${rows} setRows=${setRows} />
    <//>`;
}

function EditUserDialog({ user, directory, grants }) {
  const [rows, setRows] = useState(() => grants && toRows(grants));
  const [lockoutField, checkLockout] = useLockoutCheck();
  function save(values) {
    const after = { permissions: values.permissions, groups: values.groups ?? [] };
    checkLockout(isSignedInAs(user.name) && !isAdministrator(after, directory.groups), values);
    return saveRights(user, values, rows && toGrants(rows));
  }
  return html`
    <${FormDialog} title="Edit ${user.name}" submitLabel="Save" done="User changed" onSubmit=${save}>
      <${RightsFields} user=${user} directory=${directory} rows=${rows} setRows=${setRows} />
      ${lockoutField}
    <//>`;
}

function QuotaDialog({ user: { name, quota, usage } }) {
  const size = quota.max_bytes ? format.bytes(quota.max_bytes) : '';
  const count = String(quota.max_buckets ?? '');
  const save = (values) => changeUser(name, {
    quota: { max_bytes: toLimit(values.max_bytes, size), max_buckets: toLimit(values.max_buckets, count, Number) },
  });
  return html`
    <${FormDialog} title="Quota of ${name}" submitLabel="Save" done="Quota saved" onSubmit=${save}>
      <${Field} half name="max_bytes" label="Size" value=${size} placeholder="No limit; for example 500 GB" help="Now ${format.bytes(usage.bytes)}" />
      <${Field} half name="max_buckets" label="Buckets" type="number" min="1" value=${count} placeholder="No limit"
        help="Now ${format.count(usage.buckets)}" />
      <p class="full detail">Applies to the buckets that the user has created, whoever writes to them.</p>
    <//>`;
}

function PasswordDialog({ status: { user: name, has_password: hasPassword, changed_at: changed } }) {
  const current = session.get().credential === `password:${name}`;
  function save({ password, repeated }) {
    if (password !== repeated) throw fieldError('repeated', 'The two passwords differ.');
    return setPassword(name, password);
  }
  return html`
    <${FormDialog} title="Password of ${name}" submitLabel="Set password" done="Password set" onSubmit=${save}>
      <p class="full">
        ${hasPassword ? 'A new password signs out the browsers that used the current one.' : 'With a password, the user can sign in to this dashboard.'}
        ${changed && html` That was set <${Time} value=${changed} />.`}
        ${current && ' You will have to sign in again.'}
      </p>
      <${PasswordField} half required label="New password" help="At least ${MIN_PASSWORD_LENGTH} characters." />
      <${PasswordField} half required name="repeated" label="Repeat it" />
      ${hasPassword && html`
        <div class="full">
          <${ConfirmButton} label="Remove password" title="Remove the password of ${name}?" done="Password removed" confirmName=${current && name}
            action=${() => request('DELETE', url`/api/v1/users/${name}/password`)}>
            Browsers that signed in with it are signed out. The user's keys and tokens keep working.
            ${current && html`<${LockoutWarning}>You are signed in with this password.<//>`}
          <//>
        </div>`}
    <//>`;
}

function describeCredentials(noun, credentials) {
  const names = credentials.map(({ id, access_key: key, description }) => `${key ?? id}${description ? ` (${description})` : ''}`);
  return names.length ? `${format.plural(credentials.length, noun)}: ${format.someOf(names)}` : null;
}

function DeleteUserDialog({ user: { name, has_password: hasPassword }, keys, tokens, ownGrants }) {
  async function remove({ confirmation }) {
    if (confirmation !== name) throw fieldError('confirmation', `Type ${name} to confirm.`);
    await request('DELETE', url`/api/v1/users/${name}`);
    // The user is gone either way, and an unused policy is harmless.
    if (ownGrants) await removeOwnPolicy(name).catch(() => {});
  }
  const ending = [
    describeCredentials('S3 key', keys),
    describeCredentials('API token', tokens),
    hasPassword && 'The password',
    'All browser sessions, links and temporary keys of the user',
  ];
  return html`
    <${FormDialog} title="Delete ${name}?" submitLabel="Delete" danger done="Deleted ${name}" onSubmit=${remove}>
      <div class="full">
        These stop working within two seconds:
        <ul class="my-2">${ending.filter(Boolean).map((text) => html`<li>${text}</li>`)}</ul>
        Buckets and objects stay. The name can never be used again; to suspend the user, choose Disable instead.
        ${isSignedInAs(name) && html`<${LockoutWarning}>This is your own account.<//>`}
      </div>
      <${Field} name="confirmation" label=${html`Type <code>${name}</code> to confirm`} required />
    <//>`;
}

function UserActions({ user, directory }) {
  const { name } = user;
  const own = isSignedInAs(name);
  async function showPassword() {
    showDialog(html`<${PasswordDialog} status=${await request('GET', url`/api/v1/users/${name}/password`)} />`);
  }
  const password = html`<${ActionButton} action=${showPassword}>Password<//>`;
  const temporaryKeys = html`
    <${ConfirmButton} label="Revoke temporary keys" title="Revoke the temporary keys of ${name}?" done="Revoked the temporary keys of ${name}"
      action=${() => request('DELETE', url`/api/v1/users/${name}/temporary-keys`)}>
      All temporary keys of the user stop working within two seconds. The user's S3 keys can obtain new ones.
    <//>`;
  if (name === ADMIN_USER) return html`${password}${temporaryKeys}`;
  async function edit() {
    const grants = user.declared_policies.includes(ownPolicyName(name)) ? null : await loadOwnGrants(name);
    showDialog(html`<${EditUserDialog} user=${(await loadUser(name)) ?? user} directory=${directory} grants=${grants} />`);
  }
  async function askToDelete() {
    const [{ keys }, { tokens }, ownGrants] = await Promise.all([
      request('GET', url`/api/v1/keys?user=${name}`), request('GET', url`/api/v1/tokens?user=${name}`), loadOwnGrants(name)]);
    showDialog(html`<${DeleteUserDialog} user=${user} keys=${keys} tokens=${tokens} ownGrants=${ownGrants} />`);
  }
  return html`
    <${ActionButton} action=${edit}>Edit<//>
    ${password}
    ${temporaryKeys}
    <${DialogButton} dialog=${html`<${QuotaDialog} user=${user} />`}>Quota<//>
    ${user.disabled
      ? html`<${ActionButton} action=${() => changeUser(name, { disabled: false })} done="Enabled ${name}">Enable<//>`
      : html`
        <${ConfirmButton} label="Disable" title="Disable ${name}?" confirmName=${own && name} done="Disabled ${name}"
          action=${() => changeUser(name, { disabled: true })}>
          The user's password, keys and tokens stop working within two seconds, until you enable the user again.
          Sessions, share links and temporary keys end for good, as does a password that was chosen with the secret of a key.
          ${own && html`<${LockoutWarning}>This is your own account.<//>`}
        <//>`}
    ${!user.declared && html`<${ActionButton} action=${askToDelete}>Delete<//>`}`;
}

function describeOrigin({ name, declared }) {
  if (name === ADMIN_USER) return 'Built in, with fixed rights';
  return declared && 'Declared in the configuration; remove it there first';
}

function Users({ directory }) {
  const methods = useResource('/api/v1/login', [], 0).data;
  const provider = [methods?.provider, methods?.ldap && 'LDAP'].filter(Boolean).join(' or ');
  const lists = [useLongList('/api/v1/keys', 'keys'), useLongList('/api/v1/tokens', 'tokens')];
  const rowsOf = ({ data }) => data?.keys ?? data?.tokens ?? [];
  const owned = Map.groupBy(lists.flatMap(rowsOf), (credential) => credential.user);
  function credentials({ name, has_password: hasPassword }) {
    // The lists are ordered by user.
    const lacking = lists.findIndex((list) => list.loadRest && name >= rowsOf(list).at(-1).user);
    if (lacking >= 0) return html`<${LoadingRest} key=${lacking} loadRest=${lists[lacking].loadRest} />`;
    const all = owned.get(name) ?? [];
    const keyCount = all.filter((credential) => credential.access_key).length;
    const counts = [[keyCount, 'key'], [all.length - keyCount, 'token']].filter(([count]) => count).map((pair) => format.plural(...pair));
    if (!hasPassword && !all.length) return 'None';
    return html`${hasPassword && html`<div>Password</div>`}${all.length > 0 && html`<a href=${url`#/keys?filter=${name}`}>${counts.join(', ')}</a>`}`;
  }
  const columns = [
    ['User', (user) => html`
      <span class="name identifier">${user.name}</span>${' '}
      ${user.disabled && html`<${Status} value="disabled" tone="warning" />`}
      ${isSignedInAs(user.name) && html`<${Status} tone="info">You<//>`}
      <${Detail}>${describeOrigin(user)}<//>`, '', 'name'],
    ['Permissions', (user) => format.someOf(permissionLabels(user.permissions))],
    ['Groups', (user) => format.someOf(user.groups), 'text-break'],
    ['Policies', (user) => format.someOf(user.policies), 'text-break'],
    ['Credentials', credentials],
    ['', (user) => html`<${ActionMenu} subject=${user.name}><${UserActions} user=${user} directory=${directory} /><//>`, 'row-actions'],
  ];
  return html`
    <${FilteredTable} noun="users" rows=${directory.users} columns=${columns} rowKey=${(user) => user.name}
      textOf=${(user) => [user.name, ...user.groups, ...user.policies, user.disabled ? 'disabled' : '']}
      empty=${html`<${Empty} icon="people" title="No users" />`} />
    ${provider && html`
      <footer class="detail">
        <span>
          People who sign in with ${provider} are managed there and are not listed. They get the rights of the${' '}
          <a href="#/users?tab=groups">groups</a> that it names.
        </span>
      </footer>`}`;
}

const TABS = [
  { name: 'users', label: 'Users', component: Users, create: ['Create user', CreateUserDialog] },
  { name: 'groups', label: 'Groups', component: Groups, create: ['Create group', GroupDialog] },
  { name: 'policies', label: 'Access policies', component: AccessPolicies, create: ['Create policy', PolicyDialog] },
];

/** Loads users, groups and access policies as one resource, since each refers to the others. */
function useDirectory() {
  const parts = [useResource('/api/v1/users'), useResource('/api/v1/groups'), useResource('/api/v1/access-policies')];
  return {
    data: parts.every((part) => part.data) ? Object.assign({}, ...parts.map((part) => part.data)) : undefined,
    error: parts.find((part) => part.error)?.error,
  };
}

export function UsersPage({ query }) {
  const directory = useDirectory();
  const tab = TABS.find(({ name }) => name === query.get('tab')) ?? TABS[0];
  const link = ({ name }) => `#/users?tab=${name}`;
  const [createLabel, createDialog] = tab.create;
  const hasLdap = useResource('/api/v1/login', [], 0).data?.ldap;
  return html`
    <${PageHeader} title="Users" subtitle="Who may sign in, and what people and applications may do">
      ${hasLdap && html`<${DialogButton} style="btn-default" dialog=${html`<${LdapTestDialog} />`}>Test LDAP<//>`}
      ${directory.data && html`
        <${DialogButton} style="btn-primary" dialog=${html`<${createDialog} directory=${directory.data} />`}>
          <${Icon} name="plus-lg" /> ${createLabel}
        <//>`}
    <//>
    <${Tabs} tabs=${TABS.map((each) => [link(each), each.label])} current=${link(tab)} />
    <${Card} id=${tab.name}><${Loaded} resource=${directory}>${(data) => html`<${tab.component} directory=${data} />`}<//><//>`;
}
