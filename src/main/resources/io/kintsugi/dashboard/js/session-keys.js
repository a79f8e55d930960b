// The session cookie also reaches other ports of this host, so the node accepts it only with a key.
// Only this origin can read localStorage, and all of its tabs share it.
import { BASE_PATH, nodeUrl } from './base.js';

/** One proxy may serve several stores. */
const ITEM = `session${BASE_PATH}`;

function read() {
  return JSON.parse(localStorage.getItem(ITEM));
}

export function saveKeys({ session_key, link_key }) {
  localStorage.setItem(ITEM, JSON.stringify({ session_key, link_key }));
}

export function forgetKeys() {
  localStorage.removeItem(ITEM);
}

export function sessionHeaders() {
  const keys = read();
  return keys ? { 'X-Session-Key': keys.session_key } : {};
}

/** Authorizes a download or an event connection, which cannot send headers. */
export function withLinkKey(path) {
  const keys = read();
  return nodeUrl(keys ? `${path}${path.includes('?') ? '&' : '?'}link_key=${keys.link_key}` : path);
}

/** Calls the listener when another tab has signed in or out. */
export function onKeysChanged(listener) {
  addEventListener('storage', ({ key }) => key === ITEM && listener());
}
