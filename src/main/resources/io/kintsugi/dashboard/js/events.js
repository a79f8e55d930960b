// The connection to the Vert.x event bus bridge. Events are hints to reload: everything on screen
// comes from the REST API, so a lost event only delays an update.
import { createStore } from './lib.js';
import { withLinkKey } from './session-keys.js';

const TYPES = ['alert', 'task', 'system', 'storage', 'metrics'];
const REQUESTS = 'ui.requests';
const PING_MILLIS = 15_000;
const SILENCE_MILLIS = 70_000;
const RECONNECT_MILLIS = 2_000;
const MAX_RECENT_EVENTS = 50;

/** `connecting`, `live` or `disconnected`. */
export const connection = createStore('connecting');

/** Discrete events since the page was loaded, newest first. */
export const recentEvents = createStore([]);

const listeners = new Set();
let sendIfOpen;
let onRequests;

/**
 * Calls the listener with batches of the requests that match the filter, until the returned function
 * is called or the connection is lost. There is one watch at a time.
 */
export function watchRequests(filter, listener) {
  onRequests = listener;
  sendIfOpen({ type: 'register', address: REQUESTS, headers: filter });
  return () => {
    onRequests = undefined;
    sendIfOpen({ type: 'unregister', address: REQUESTS });
  };
}

/**
 * Calls the listener with the type of each event, with `object:<bucket>/<key>` if it concerns an
 * object, and with `reload` if anything may have changed.
 */
export function onChange(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function notifyChange(type = 'reload') {
  listeners.forEach((listener) => listener(type));
}

/** Routine events arrive continuously and would push damage and heals out of the recent ones. */
function isRoutine({ type, data }) {
  const name = data.event === 'events_omitted' ? data.omitted : data.event;
  return type === 'metrics' || name === 'objects_discovered' || name?.endsWith('_progress');
}

function onEvent(event) {
  if (!isRoutine(event)) {
    recentEvents.set([event, ...recentEvents.get()].slice(0, MAX_RECENT_EVENTS));
  }
  notifyChange(event.type);
  if (event.data.object) notifyChange(`object:${event.data.bucket}/${event.data.object}`);
}

/** Connects, and reconnects until the returned function is called. */
export function connect(onDisconnect) {
  let socket;
  let retryTimer;
  let lastHeard;
  const send = (message) => socket.send(JSON.stringify(message));
  sendIfOpen = (message) => socket.readyState === SockJS.OPEN && send(message);

  function open() {
    lastHeard = Date.now();
    socket = new SockJS(withLinkKey('/eventbus'), null, { transports: ['websocket', 'xhr-streaming'] });
    socket.onopen = () => {
      TYPES.forEach((type) => send({ type: 'register', address: `ui.event.${type}` }));
      connection.set('live');
      notifyChange();
    };
    socket.onheartbeat = () => (lastHeard = Date.now());
    socket.onmessage = ({ data }) => {
      lastHeard = Date.now();
      const message = JSON.parse(data);
      if (message.type === 'rec') (message.address === REQUESTS ? onRequests : onEvent)?.(message.body);
    };
    socket.onclose = () => {
      connection.set('disconnected');
      retryTimer = setTimeout(open, RECONNECT_MILLIS * (0.5 + Math.random()));
      onDisconnect();
    };
  }

  const pingTimer = setInterval(() => {
    if (socket.readyState !== SockJS.OPEN) return;
    if (Date.now() - lastHeard > SILENCE_MILLIS) socket.close();
    else send({ type: 'ping' });
  }, PING_MILLIS);
  connection.set('connecting');
  open();
  return () => {
    clearInterval(pingTimer);
    clearTimeout(retryTimer);
    socket.onclose = null;
    socket.close();
  };
}
