// Renames or moves an object, a folder or a selection. The server does the work, so it outlasts the dialog.
import { html, useEffect, useRef, useState } from '../lib.js';
import { request, url } from '../api.js';
import { ActionButton, Detail, Dialog, DialogButton, Field, Form, closeDialog, toast } from '../components.js';
import { notifyChange } from '../events.js';
import * as format from '../format.js';
import { visibleName } from './location.js';

const POLL_MILLIS = 300;
const RETRY_MILLIS = 3_000;

export const CANCEL_MOVE = 'What has been moved so far stays under its new name. You can start again to move the rest.';

export const cancelMove = ({ bucket, id }) => request('DELETE', url`/api/v1/buckets/${bucket}/moves/${id}`);

export const mayMove = (bucket, rights) => !bucket.isTree && rights.may('GetObject') && rights.may('DeleteObject');

function MoveForm({ bucket, rights, source, names, onStarted }) {
  const isFolder = !!names || source.endsWith('/');
  async function start({ target: typed = '', overwrite }) {
    // A slash at the start would make a folder without a name.
    const target = source.startsWith('/') ? typed : typed.replace(/^\//, '');
    onStarted(await request('POST', url`/api/v1/buckets/${bucket.name}/moves`, { source, target, names, overwrite }));
  }
  const help = isFolder
    ? `A path in ${bucket.name}, such as archive/2029/. If it is empty, the contents move to the top.`
    : `A path in ${bucket.name}. End it with a slash to move the object into that folder.`;
  return html`
    <${Form} submitLabel="Move" onSubmit=${start}
      extraActions=${html`<button type="button" class="btn btn-default" onClick=${closeDialog}>Cancel</button>`}>
      <div class="full"><strong>${names ? `${format.count(names.length)} selected` : visibleName(source)}</strong></div>
      <${Field} name="target" label=${names ? 'Move to folder' : 'New name'} value=${source} help=${help} spellcheck=${false} />
      <${Field} type="checkbox" name="overwrite" label="Replace objects that have the new name"
        help="Otherwise both stay as they are, and are listed." />
      ${rights.versioning && html`<p class="full">The bucket keeps versions. They stay under the old name, behind a delete marker.</p>`}
    <//>`;
}

function summarize({ state, moved }) {
  const ending = { running: '…', done: '', incomplete: '.' }[state] ?? ', then stopped.';
  return `Moved ${format.plural(moved, 'object')}${ending}`;
}

function MoveProgress({ started, onDone }) {
  const [{ move, failure }, setState] = useState({ move: started });
  const close = useRef();
  useEffect(() => {
    let closed = false;
    async function follow() {
      let state = { move: started };
      while (state.move.state === 'running') {
        await new Promise((resolve) => setTimeout(resolve, state.failure ? RETRY_MILLIS : POLL_MILLIS));
        const known = state.move;
        state = await request('GET', url`/api/v1/buckets/${known.bucket}/moves/${known.id}`)
          .then((latest) => ({ move: latest }), (cause) => ({ move: known, failure: cause }));
        if (closed) return;
        setState(state);
      }
      if (state.move.state === 'done') {
        closeDialog();
        toast(summarize(state.move));
        onDone?.(state.move);
      }
      notifyChange();
    }
    follow();
    close.current.focus();
    return () => (closed = true);
  }, []);
  const running = move.state === 'running';
  const error = move.error ?? failure?.message;
  return html`
    <div class="fields">
      <div class="full" role="status">
        ${summarize(move)}<${Detail}>${running && 'The move continues if you close this.'}<//>
      </div>
      ${error && html`<div class="full alert alert-danger" role="alert">${error}</div>`}
      ${move.left > 0 && html`
        <div class="full">
          <strong>${format.count(move.left)} left in place</strong>
          ${move.left > move.left_objects.length && `; these are the first ${move.left_objects.length}`}
          <ul class="refusals" tabindex="0" aria-label="Left in place">
            ${move.left_objects.map(({ key, message }) => html`<li>${visibleName(key)}<${Detail}>${message}<//></li>`)}
          </ul>
        </div>`}
    </div>
    <footer>
      ${running && html`<${ActionButton} style="btn-default" action=${() => cancelMove(move)}>Stop<//>`}
      <button class="btn btn-default" ref=${close} onClick=${closeDialog}>Close</button>
    </footer>`;
}

function MoveDialog({ onDone, ...what }) {
  const [started, setStarted] = useState();
  return html`
    <${Dialog} title=${what.names ? 'Move the selection' : 'Rename or move'}>
      ${started ? html`<${MoveProgress} started=${started} onDone=${onDone} />` : html`<${MoveForm} ...${what} onStarted=${setStarted} />`}
    <//>`;
}

/** Moves the object or folder `source` or, if there are `names`, those in that folder. */
export const MoveButton = ({ style, children, ...what }) => html`
  <${DialogButton} style=${style} dialog=${html`<${MoveDialog} ...${what} />`}>${children}<//>`;
