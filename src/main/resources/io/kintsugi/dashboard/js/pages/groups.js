import { html } from '../lib.js';
import { request, url, useResource } from '../api.js';
import { ActionButton, Choices, ConfirmButton, DialogButton, Empty, Field, FormDialog, Status } from '../components.js';
import { FilteredTable } from '../filtered-table.js';
import * as format from '../format.js';
import {
  ADMIN_USER, LockoutWarning, PermissionChoices, groupChangeLocksOut, nameChanges, permissionLabels, useLockoutCheck,
} from '../access/permissions.js';
import { policyOptions } from './access-policies.js';

const changeGroup = (name, change) => request('PATCH', url`/api/v1/groups/${name}`, change);

/** Creates a group, or edits the given one. */
export function GroupDialog({ group, directory }) {
  const provider = useResource('/api/v1/login', [], 0).data?.provider;
  const [lockoutField, checkLockout] = useLockoutCheck();
  function save(values) {
    const { name, permissions, policies, members = [] } = values;
    if (!group) return request('POST', '/api/v1/groups', { name, permissions, policies, members });
    checkLockout(groupChangeLocksOut(group, { ...group, permissions, members }, directory), values);
    return changeGroup(group.name, {
      permissions,
      ...nameChanges('policies', group.policies, policies),
      ...nameChanges('members', group.members, members),
    });
  }
  const users = directory.users.map(({ name }) => name).filter((name) => name !== ADMIN_USER);
  return html`
    <${FormDialog} title=${group ? `Edit ${group.name}` : 'Create a group'} submitLabel=${group ? 'Save' : 'Create'}
      done=${group ? 'Group changed' : 'Group created'} onSubmit=${save}>
      ${!group && html`<${Field} name="name" label="Name" required help="Letters, digits and . _ @ + = -" />`}
      <${Choices} name="members" label="Members" options=${users} value=${group?.members} empty="There are no users to add yet." />
      ${provider && html`<p class="full detail">Whoever ${provider} puts into this group is a member too. Change that there.</p>`}
      <${Choices} name="policies" label="Access policies" options=${policyOptions(directory.policies)} value=${group?.policies} />
      <${PermissionChoices} value=${group?.permissions} />
      ${lockoutField}
    <//>`;
}

function GroupActions({ group, directory }) {
  const { name } = group;
  const locksOut = groupChangeLocksOut(group, null, directory);
  const warning = locksOut && html`<${LockoutWarning}>Your own administrator access may depend on this group.<//>`;
  const loss = 'Its members, including any from an identity provider, lose its permissions and policies within two seconds.';
  return html`
    <${DialogButton} dialog=${html`<${GroupDialog} group=${group} directory=${directory} />`}>Edit<//>
    ${group.disabled
      ? html`<${ActionButton} action=${() => changeGroup(name, { disabled: false })} done="Enabled ${name}">Enable<//>`
      : html`
        <${ConfirmButton} label="Disable" title="Disable ${name}?" confirmName=${locksOut && name} done="Disabled ${name}"
          action=${() => changeGroup(name, { disabled: true })}>
          ${loss} What those policies deny stays denied. You can enable the group again.${warning}
        <//>`}
    <${ConfirmButton} label="Delete" title="Delete ${name}?" confirmName=${locksOut && name} done="Deleted ${name}"
      action=${() => request('DELETE', url`/api/v1/groups/${name}`)}>
      ${loss} What those policies deny is no longer denied. The users and the policies themselves stay.${warning}
    <//>`;
}

export function Groups({ directory }) {
  const columns = [
    ['Group', (group) => html`<span class="name">${group.name}</span> ${group.disabled && html`<${Status} value="disabled" tone="warning" />`}`, '', 'name'],
    ['Members', (group) => format.someOf(group.members), 'text-break', (group) => group.members.length],
    ['Policies', (group) => format.someOf(group.policies), 'text-break'],
    ['Permissions', (group) => format.someOf(permissionLabels(group.permissions))],
    ['', (group) => html`<${GroupActions} group=${group} directory=${directory} />`, 'row-actions'],
  ];
  return html`
    <${FilteredTable} noun="groups" rows=${directory.groups} columns=${columns} rowKey=${(group) => group.name}
      textOf=${(group) => [group.name, ...group.members, ...group.policies]}
      empty=${html`<${Empty} icon="people" title="No groups">A group gives the same policies and permissions to all its members.<//>`} />`;
}
