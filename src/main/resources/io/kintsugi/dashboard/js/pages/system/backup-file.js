// Creates and restores the same files as the command line: parts of two lines each, first those
// with further policies and user metrics, and last the main one.
import { url } from '../../api.js';
import { retrying, send } from '../../uploads/transport.js';

const MAX_PART_CHARS = 16 * 2 ** 20;
const READ_BYTES = 2 ** 20;
const FURTHER_PART = /^(analytics\.samples|policies\.)/;
const TIMEOUT_MILLIS = 600_000;

/** A file can have more parts than the rate limit admits at once. Other failures are shown without delay. */
async function post(call, body) {
  const options = { body, headers: body && { 'Content-Type': 'application/octet-stream' }, stallMillis: TIMEOUT_MILLIS };
  const attempt = () => send(call, options).catch((error) => Promise.reject(Object.assign(error, { transient: error.status === 429 })));
  return (await retrying(attempt)).data;
}

async function collectMetrics(parts) {
  let cursor = '';
  do {
    const part = await post(['POST', url`/admin/backup/metrics?cursor=${cursor}`]);
    if (part.content) parts.push(new Blob([part.content]));
    cursor = part.next_cursor;
  } while (cursor);
}

/** Returns the `file`, and whether it `lacksMetrics`. */
export async function createBackup() {
  const main = await post(['POST', '/admin/backup']);
  const lacksMetrics = main.skipped_schemas.length > 0;
  const policies = [];
  for (let part = main; part.next_cursor; ) {
    part = await post(['POST', url`/admin/backup?cursor=${part.next_cursor}`]);
    policies.push(new Blob([part.content]));
  }
  const parts = [];
  try {
    await collectMetrics(parts);
  } catch (error) {
    if (parts.length || !lacksMetrics) throw error;
  }
  const name = `kintsugi-${main.created_at.slice(0, 19).replaceAll(':', '')}.backup`;
  return { file: new File([...policies, ...parts, main.content], name, { type: 'application/octet-stream' }), lacksMetrics };
}

async function* readParts(file) {
  let text = '';
  for (let start = 0; start < file.size; start += READ_BYTES) {
    text += await file.slice(start, start + READ_BYTES).text();
    for (let match; (match = text.match(/^\s*([^\s][^\n]*\n[^\n]*\n)/)); text = text.slice(match[0].length)) yield match[1];
    if (text.length > MAX_PART_CHARS) throw new Error(`${file.name} is not a backup.`);
  }
  if (text.trim()) yield text.trimStart();
}

/** Returns the node's report on the main part, with the policies of all parts and whether the restore `lacksMetrics`. */
export async function restoreBackup(file, dryRun, disableExpiry) {
  let report;
  let lacksMetrics = false;
  const changed = [];
  const warnings = [];
  for await (const part of readParts(file)) {
    report = await post(['POST', url`/admin/restore?dry_run=${dryRun}&disable_expiry=${disableExpiry}`], part);
    lacksMetrics ||= report.skipped_schemas.includes('analytics');
    changed.push(...report.changed_policies);
    warnings.push(...(report.warnings ?? []));
  }
  if (!report) throw new Error(`${file.name} is empty.`);
  if (FURTHER_PART.test(report.tables[0]?.table)) throw new Error(`${file.name} is not a complete backup: its end is missing.`);
  return { ...report, changed_policies: changed, warnings, lacksMetrics };
}
