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

const isMainPart = ({ page, tables, skipped_schemas: skipped }) =>
  (page ? page.first === '' : !FURTHER_PART.test(tables[0]?.table) && (tables.length > 0 || !skipped.length));

/** The main part ends the file, and each page of policies names the next. */
function requireComplete(file, reports) {
  if (!reports.length) throw new Error(`${file.name} is empty.`);
  const [main, others] = [reports.at(-1), reports.slice(0, -1)];
  if (!isMainPart(main)) throw new Error(`${file.name} is not a complete backup: its end is missing.`);
  const pages = [main, ...others].map(({ page }) => page).filter(Boolean);
  if (others.some(isMainPart) || pages.some((page, index) => page.next !== (pages[index + 1]?.first ?? null))) {
    throw new Error(`${file.name} is not a complete backup: a part is missing, or is from another one.`);
  }
}

/** Returns the report on the main part, with the lists of all parts and their `reviews`. */
function merge(reports) {
  const all = (list) => [reports.at(-1), ...reports.slice(0, -1)].flatMap((report) => report[list]);
  const skipped = [...new Set(all('skipped_schemas'))];
  return {
    ...reports.at(-1),
    differences: all('differences'),
    refusals: all('refusals'),
    warnings: all('warnings'),
    skipped_schemas: skipped,
    reviews: reports.map(({ review }) => review),
  };
}

const postPart = (part, { disableExpiry, keepRestrictions }, query) =>
  post(['POST', url`/admin/restore?disable_expiry=${disableExpiry}&keep_restrictions=${keepRestrictions}&` + query], part);

/** Returns what a restore would do. */
export async function checkBackup(file, options) {
  const reports = [];
  for await (const part of readParts(file)) reports.push(await postPart(part, options, 'dry_run=true'));
  requireComplete(file, reports);
  return merge(reports);
}

/** Carries out the `plan` that `checkBackup` has returned, and accepts its risks. Returns what was done. */
export async function restoreBackup(file, options, plan) {
  const risks = [...new Set(plan.refusals.map(({ risk }) => risk))];
  const accepted = risks.length ? `&accept_risk=${risks.join(',')}` : '';
  const reports = [];
  try {
    for await (const part of readParts(file)) {
      reports.push(await postPart(part, options, `review=${plan.reviews[reports.length]}${accepted}`));
    }
  } catch (cause) {
    if (!reports.length) throw cause;
    throw new Error(`Only ${reports.length} of the ${plan.reviews.length} parts of the backup were restored; it is safe to try again. ${cause.message}`, { cause });
  }
  return merge(reports);
}
