// Permissions govern the API and this dashboard. Grants and access policies govern data.
import { html, useState } from '../lib.js';
import { session } from '../api.js';
import { Choices, Field } from '../components.js';

/** The built-in user, who is always an enabled administrator. */
export const ADMIN_USER = 'admin';

const PERMISSIONS = new Map([
  ['monitoring:read', ['View status', 'health, alerts, charts and settings, but no content']],
  ['monitoring:write', ['Manage alerts', 'acknowledge them; change rules, silences and channels']],
  ['metrics:write', ['Submit metrics', 'for applications that send samples']],
  ['admin', ['Administrator', 'everything, including all data']],
]);

export const permissionLabels = (permissions) => permissions.map((name) => PERMISSIONS.get(name)?.[0] ?? name);

export function PermissionChoices({ value }) {
  const options = [...PERMISSIONS].map(([name, [label, meaning]]) => [name, html`${label} <span class="detail">– ${meaning}</span>`]);
  return html`<${Choices} name="permissions" label="Permissions" options=${options} value=${value} />`;
}

/** Returns the `add_NAME` and `remove_NAME` fields of a change, so that it keeps what others changed meanwhile. */
export function nameChanges(name, before, after = []) {
  return {
    [`add_${name}`]: after.filter((item) => !before.includes(item)),
    [`remove_${name}`]: before.filter((item) => !after.includes(item)),
  };
}

export const isSignedInAs = (name) => session.get()?.user === name;

const givesAdmin = (holder) => Boolean(holder) && !holder.disabled && holder.permissions.includes('admin');

export const isAdministrator = (user, groups) =>
  givesAdmin(user) || groups.some((group) => user.groups.includes(group.name) && givesAdmin(group));

/**
 * Returns whether a change of a group can take the administrator's permission from the signed-in user.
 *
 * @param after null if the group is deleted
 */
export function groupChangeLocksOut(before, after, { users, groups }) {
  if (!givesAdmin(before)) return false;
  const me = users.find((user) => isSignedInAs(user.name));
  // Only the identity provider knows the groups of those who have no account.
  if (!me) return !givesAdmin(after);
  const keptHere = givesAdmin(after) && after.members.includes(me.name);
  return !keptHere && !isAdministrator(me, groups.filter((group) => group.name !== before.name));
}

/** A warning within the text of a `ConfirmButton`. */
export const LockoutWarning = ({ children }) => html`
  <strong class="lockout">${children} You will need another administrator's password or token to get back in.</strong>`;

/** Returns a field to put in a form, and a function that throws until the user has accepted losing access. */
export function useLockoutCheck() {
  const [asked, setAsked] = useState(false);
  function check(locksOut, values) {
    setAsked(locksOut);
    if (locksOut && !values.accept_lockout) {
      throw new Error('This takes away your own administrator access, and only another administrator can give it back. Confirm that above.');
    }
  }
  return [asked && html`<${Field} type="checkbox" name="accept_lockout" label="Give up my administrator access" />`, check];
}
