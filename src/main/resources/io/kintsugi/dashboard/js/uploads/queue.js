// The uploads of this tab. They go on whatever page is shown.
import { createStore } from '../lib.js';
import { session } from '../api.js';
import { notifyChange } from '../events.js';
import { KeyExistsError, Transfer, UnreadableFileError } from './transfer.js';
import { MAX_REQUESTS } from './transport.js';

const MAX_BUSY_MILLIS = 30;
const RENDER_MILLIS = 250;
const RELOAD_MILLIS = 4_000;
const SPEED_WINDOW_MILLIS = 5_000;

/**
 * @typedef {object} Upload
 * @property {Transfer} transfer
 * @property {'queued'|'running'|'conflict'|'failed'|'done'|'skipped'|'cancelled'} status
 * @property {'replace'|'skip'} [onConflict] what the user has chosen for a key that exists
 * @property {Error} [error]
 * @property {number} [bytesPerSecond]
 */

/** Published a few times a second, however many uploads change. `reading` counts the dropped folders that are being listed. */
export const queue = createStore({ uploads: [], reading: 0, bytesPerSecond: 0 });

let uploads = [];
let reading = 0;
let nextId = 0;
let nextIndex = 0;
const running = new Set();
let renderTimer;
let reloadTimer;
let totalSamples = [];

export const isActive = ({ status }) => status === 'queued' || status === 'running';
export const isUnfinished = (upload) => isActive(upload) || upload.status === 'conflict' || upload.status === 'failed';
export const canRetry = ({ status, error }) => status === 'failed' && !(error instanceof UnreadableFileError);
export const doneBytes = ({ status, transfer }) => (status === 'done' ? transfer.file.size : transfer.sentBytes);

/** Adds a sample of a growing total, and returns its recent rate. */
function measureSpeed(samples, bytes) {
  const now = performance.now();
  samples.push({ now, bytes });
  while (samples.length > 2 && samples[1].now < now - SPEED_WINDOW_MILLIS) samples.shift();
  return samples.length > 1 ? Math.max(0, (1000 * (bytes - samples[0].bytes)) / (now - samples[0].now)) : 0;
}

function publish() {
  renderTimer = undefined;
  running.forEach((upload) => (upload.bytesPerSecond = measureSpeed(upload.samples, upload.transfer.sentBytes)));
  const bytesPerSecond = measureSpeed(totalSamples, uploads.reduce((sum, upload) => sum + doneBytes(upload), 0));
  queue.set({ uploads, reading, bytesPerSecond });
  if (running.size) publishSoon();
  else totalSamples = [];
}

function publishSoon() {
  renderTimer ??= setTimeout(publish, RENDER_MILLIS);
}

function reloadPage() {
  clearTimeout(reloadTimer);
  reloadTimer = undefined;
  notifyChange();
}

async function run(upload) {
  Object.assign(upload, { status: 'running', controller: new AbortController(), samples: [], error: undefined });
  running.add(upload);
  const { signal } = upload.controller;
  try {
    await upload.transfer.run(signal, () => upload.onConflict === 'replace');
    upload.status = 'done';
  } catch (error) {
    upload.error = error;
    if (signal.aborted) end(upload, 'cancelled');
    else if (!(error instanceof KeyExistsError)) upload.status = 'failed';
    else if (upload.onConflict) applyChoice(upload);
    else upload.status = 'conflict';
    if (error instanceof UnreadableFileError) upload.transfer.discardParts();
  }
  running.delete(upload);
  startNext();
  if (running.size) reloadTimer ??= setTimeout(reloadPage, RELOAD_MILLIS);
  else reloadPage();
}

function startNext() {
  while (running.size < MAX_REQUESTS && nextIndex < uploads.length) {
    const upload = uploads[nextIndex++];
    if (upload.status === 'queued') run(upload);
  }
  publishSoon();
}

function requeue(upload) {
  upload.status = 'queued';
  nextIndex = 0;
}

function end(upload, status) {
  upload.status = status;
  upload.transfer.discardParts();
}

function applyChoice(upload) {
  if (upload.onConflict === 'replace') requeue(upload);
  else end(upload, 'skipped');
}

/** The first use of a file's size waits for the disk, which for thousands of files would freeze the page. */
async function loadSizes(files) {
  let pausedAt = performance.now();
  for (const { file } of files) {
    void file?.size;
    if (document.hidden || performance.now() - pausedAt < MAX_BUSY_MILLIS) continue;
    await new Promise((resolve) => setTimeout(resolve));
    pausedAt = performance.now();
  }
}

/**
 * Queues files for a folder.
 *
 * @param found resolves to `{path, file}` pairs; `file` is null if it cannot be read, and empty for a path that ends in `/`
 */
export async function enqueue(bucket, prefix, found) {
  const user = session.get()?.user;
  reading++;
  publish();
  const files = (await found).sort((a, b) => (a.path < b.path ? -1 : 1));
  await loadSizes(files);
  reading--;
  if (session.get()?.user !== user) return publish();
  if (!uploads.some(isUnfinished)) uploads = [];
  for (const { path, file } of files) {
    const transfer = new Transfer(bucket, (prefix + path).toWellFormed(), file ?? new Blob());
    uploads.push({ id: nextId++, path, transfer, ...(file ? { status: 'queued' } : { status: 'failed', error: new UnreadableFileError() }) });
  }
  nextIndex = 0;
  startNext();
  publish();
}

function change(chosen, action) {
  chosen.forEach(action);
  startNext();
  publish();
}

export const retry = (chosen) => change(chosen.filter(canRetry), requeue);

/** Decides on the keys that exist, also for those of the uploads that have not found out yet. */
export function resolveConflicts(chosen, choice) {
  change(chosen.filter(isUnfinished), (upload) => {
    upload.onConflict ??= choice;
    if (upload.status === 'conflict') applyChoice(upload);
  });
}

export function cancel(chosen) {
  change(chosen.filter(isUnfinished), (upload) => {
    if (upload.status !== 'running') end(upload, 'cancelled');
    else if (!upload.transfer.finishing) upload.controller.abort();
  });
}

/** Cancels what is unfinished and empties the list. */
export function clear() {
  cancel(uploads);
  uploads = [];
  publish();
}

/** Ends all uploads without waiting for the node, because the page or its user is leaving. */
export function abandon() {
  running.forEach((upload) => upload.controller.abort());
  uploads.forEach(({ transfer }) => transfer.finishing || transfer.discardPartsOnExit());
  clear();
}

/** Returns whether the multipart upload belongs to this tab. */
export const ownsUpload = (id) => uploads.some(({ transfer }) => transfer.uploadId === id);

addEventListener('beforeunload', (event) => (reading > 0 || uploads.some(isUnfinished)) && event.preventDefault());
addEventListener('pagehide', abandon);
