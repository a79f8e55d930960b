// Shows the node's advice. Its sentences are complete without the command line: a command or flag
// stands in parentheses, as in "Drain it first ('kintsugi origins drain d')", and is omitted here.
// A command is part of the sentence only if the dashboard has no control for it.
import { html } from './lib.js';

const COMMAND_ASIDE = / \(['`](?:kintsugi |aws |--)[^()]*['`]\)/g;
const CODE = /'(kintsugi [^']+)'|`([^`]+)`/;

export const withoutCommands = (text) => text.replace(COMMAND_ASIDE, '');
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const withFullStop = (text) => (/[.?]$/.test(text) ? text : `${text}.`);

export function Advice({ text }) {
  if (!text) return null;
  // Each match adds its two groups to the parts.
  const parts = withoutCommands(text).split(CODE).map((part, index) => (index % 3 && part ? html`<code>${part}</code>` : part));
  return html`<span class="advice">${parts}</span>`;
}

const capacity = ['Add an origin, delete data that is no longer needed, or purge what soft delete retains.', 'plan'];
const quota = ['Delete data, purge what soft delete retains, or raise the quota.', 'bucket'];

/**
 * What to do about the alerts of the built-in rules: a sentence and the names of its controls. A
 * rule that is not listed needs work on a machine, and keeps its own advice.
 */
export const ALERT_ADVICE = new Map(Object.entries({
  StorageCapacityWarning: capacity,
  StorageCapacityCritical: [...capacity, 'collect-garbage'],
  StorageFillingUp: capacity,
  DateUnconfirmed: ['Confirm the date if it is right, and otherwise correct the clock.', 'expiry'],
  UploadsAbandoned: ['Abort them. An expiry rule can abort future ones.', 'abort-uploads'],
  OriginAlmostFull: ['Rebalance the pool, add an origin, or delete data.', 'pool', 'origins'],
  BucketUnderprotected: ['The overview names the buckets. Make room for them, or accept a layout by saving it in the bucket\'s settings.', 'plan', 'buckets'],
  BucketQuotaWarning: quota,
  BucketQuotaCritical: quota,
  TaskFailure: ['Find the reason among the recent scans and heals, fix it, and repeat the task.', 'tasks'],
  JobFailing: ["The task list gives the reason, and the log of the job's node the details.", 'tasks'],
  SystemServiceDown: ['The list of nodes shows the node and the cause. Fix it, then restart the node.', 'nodes'],
  DatabaseCommitsBlocked: ['Start or reconnect a standby of the database.', 'nodes'],
  DatabaseNotSynchronous: ["Disable this rule if the database's provider replicates it by other means.", 'nodes', 'rules'],
  DatabaseStandbyMissing: ['Start or replace the standby.', 'nodes'],
  ClusterAtRisk: ['Do not stop another machine. The list of nodes shows every cause with its remedy.', 'nodes'],
  CatalogFenced: ['Connect the right database, or rebuild the catalog.', 'system'],
  NodeDown: ['Check the machine and its network, then start the node.', 'nodes'],
  OriginDown: ['Reconnect the disk, or install a new one and replace it.', 'origins'],
  OriginStalled: ['Check the kernel log and the cable or server. The origin returns to service by itself.', 'origins'],
  RedundancyReduced: ['If the number does not fall, check that healing is on and that enough origins have free space.', 'tasks'],
  DataUnrecoverable: ['Enable any origin that is disabled. Reconnect any that is down, and do not erase it. A deep scan finds the objects that stay unreadable; restore those from a backup.', 'origins', 'scan'],
  VerificationOverdue: ['Start a deep scan. Set scan windows of over six hours for a large store, or raise the share that is verified in depth for a small one. A remote origin may need a larger budget.', 'scan', 'policies'],
  VerificationAgeExceeded: ['Resume paused scans, raise the bandwidth limit, or widen the scan windows.', 'tasks', 'policies'],
  VerificationBandwidthTooLow: ['Raise the bandwidth limit or the maximum verification age, or widen the scan windows.', 'policies'],
  HealStalled: ['Check whether healing is stopped or blocked, and that an origin has free space.', 'tasks'],
  OriginBudgetExhausted: ['Check its traffic, and raise its monthly budget.', 'origins'],
  OriginRetentionConflict: ['See what was found, and change that setting on the server.', 'origins'],
  DeviceFailing: ['Drain the origin to move its data elsewhere.', 'origins'],
  OriginReadOnly: ['Read the kernel log, check the file system and mount it writable. If the disk is failing, drain it.', 'origins'],
  OriginInSafeMode: ['Replace the disk, or fix its cable or controller. Then start a deep scan and check the origin.', 'origins', 'scan'],
  OriginDegraded: ['Free space on it, or check its disk, cable or server.', 'origins'],
  OriginDisabled: ['Enable it when your work on it is done, or remove it if it is gone for good.', 'origins'],
  OriginInodesLow: ['Delete other files on it, or drain it and create its file system with more inodes.', 'origins'],
  CredentialsExpiring: ['Issue new ones, and remove the old ones.', 'keys'],
  LdapFailing: ['Choose Test LDAP on the page of users, and fix the step that fails.', 'users'],
  ChannelFailing: ['Fix the receiver or the channel, and send a test.', 'channels'],
  NotificationTargetBehind: ['Fix, speed up or enable the receiver, and send a test. A larger backlog gives it more time.', 'integrations'],
  NotificationEventsDropped: ['Fix the receiver, and have its application list the buckets to catch up.', 'integrations'],
  ReplicaBehind: ['Check the other site and the line to it. The replica lists what it cannot copy.', 'replication'],
  ClusterKeyNotCopied: ['Keep a copy of the cluster key away from this machine, and confirm that you have.', 'system'],
  HealingStopped: ['Switch healing back on.', 'resume-healing'],
  HealingBlocked: ['Add an origin in another failure domain, or cancel the drain.', 'origins', 'tasks'],
  JournalDegraded: ['Make enough origins reachable and writable.', 'origins', 'system'],
  TreeFilesCorrupt: ['Let the tree heal its files if another source has them, and otherwise restore them from a backup. Replace a file with an I/O error yourself, and verify again.', 'buckets'],
  ComponentDegraded: ['Remove the cause that the message names. The task list shows the work that it holds up.', 'tasks'],
}));
