// Sends the requests of uploads: a few at a time, with progress, and again after a transient failure.
import { session, signInAgain, toError } from '../api.js';
import { sessionHeaders } from '../session-keys.js';
import { nodeUrl } from '../base.js';

/** Browsers open six HTTP/1 connections to a host; two are left for the page. */
export const MAX_REQUESTS = 4;

export const STALL_MILLIS = 60_000;

/** With these delays, an upload outlasts an outage of about five minutes. */
const MAX_ATTEMPTS = 30;
const FIRST_DELAY_MILLIS = 500;
const MAX_DELAY_MILLIS = 12_000;

const NO_RESPONSE = 0;
const TRANSIENT_STATUSES = [NO_RESPONSE, 408, 429, 502, 503, 504];

let freeSlots = MAX_REQUESTS;
const waiting = [];

export const isTransient = (error) => error.transient ?? TRANSIENT_STATUSES.includes(error.status);

async function withSlot(task) {
  if (freeSlots > 0) freeSlots--;
  else await new Promise((resolve) => waiting.push(resolve));
  try {
    return await task();
  } finally {
    if (waiting.length) waiting.shift()();
    else freeSlots++;
  }
}

/** Uses XMLHttpRequest because fetch reports no upload progress. */
function exchange(method, path, { body, headers, signal, onProgress, stallMillis = STALL_MILLIS }) {
  signal?.throwIfAborted();
  const xhr = new XMLHttpRequest();
  const abort = () => xhr.abort();
  let stallTimer;
  function restartStallTimer() {
    clearTimeout(stallTimer);
    stallTimer = setTimeout(abort, stallMillis);
  }
  xhr.open(method, nodeUrl(path));
  xhr.responseType = 'json';
  Object.entries({ ...sessionHeaders(), ...headers }).forEach(([name, value]) => xhr.setRequestHeader(name, value));
  xhr.upload.onprogress = ({ loaded }) => {
    restartStallTimer();
    onProgress?.(loaded);
  };
  signal?.addEventListener('abort', abort);
  return new Promise((resolve) => {
    xhr.onloadend = () => {
      clearTimeout(stallTimer);
      signal?.removeEventListener('abort', abort);
      resolve(xhr);
    };
    restartStallTimer();
    xhr.send(body);
  });
}

/**
 * Sends one request, and returns the `data` and the ETag header of the response.
 *
 * @param options `body` or `json`, `headers`, `signal`, `onProgress` with the bytes sent, and `stallMillis`
 */
export async function send([method, path], { json, ...options } = {}) {
  const content = json && { body: JSON.stringify(json), headers: { ...options.headers, 'Content-Type': 'application/json' } };
  const xhr = await withSlot(() => exchange(method, path, { ...options, ...content }));
  if (xhr.status === NO_RESPONSE) throw Object.assign(new Error('The node is not responding.'), { status: NO_RESPONSE });
  if (xhr.status >= 300) {
    throw Object.assign(toError(xhr.status, xhr.response), { retryAfterMillis: 1000 * Number(xhr.getResponseHeader('Retry-After')) });
  }
  return { data: xhr.response?.data, etag: xhr.getResponseHeader('ETag')?.replaceAll('"', '') };
}

function untilAborted(promise, signal) {
  return new Promise((resolve) => {
    signal?.addEventListener('abort', resolve, { once: true });
    promise.then(resolve).then(() => signal?.removeEventListener('abort', resolve));
  });
}

function backOff(attempt, error) {
  const delayMillis = Math.min(MAX_DELAY_MILLIS, FIRST_DELAY_MILLIS * 2 ** attempt) * (0.75 + Math.random() / 2);
  return new Promise((resolve) => setTimeout(resolve, Math.max(delayMillis, error.retryAfterMillis || 0)));
}

/**
 * Runs a step until it succeeds, fails for good or is cancelled. Waits for a new sign-in if the
 * session has expired.
 *
 * @param onWait called with the reason before each wait, and without one after a sign-in or when the step has succeeded
 */
export async function retrying(step, { signal, onWait } = {}) {
  for (let attempt = 1; ; ) {
    signal?.throwIfAborted();
    const user = session.get();
    try {
      const result = await step();
      onWait?.();
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      if (error.status === 401 && session.get()) {
        onWait?.('Waiting for you to sign in again.');
        // The response may be older than the latest sign-in.
        if (session.get() === user) await untilAborted(signInAgain(), signal);
        onWait?.();
      } else if (isTransient(error) && attempt < MAX_ATTEMPTS) {
        onWait?.(`Trying again. ${error.message}`);
        await untilAborted(backOff(attempt++, error), signal);
      } else {
        throw error;
      }
    }
  }
}
