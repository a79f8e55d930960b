import { createContext, createStore, html, useContext, useEffect, useId, useRef, useState } from './lib.js';
import { fieldError, session } from './api.js';
import { notifyChange } from './events.js';
import { placeError } from './form-errors.js';
import * as format from './format.js';

const TOAST_MILLIS = 6_000;

const TONES = {
  success: ['healthy', 'completed', 'resolved', 'verified', 'drained', 'enabled', 'active', 'up', 'passed', 'ok'],
  info: ['running', 'scanning', 'healing', 'started', 'info', 'draining', 'returning'],
  warning: ['degraded', 'warning', 'paused', 'blocked', 'incomplete', 'high', 'full', 'read-only', 'safe-mode', 'stale', 'unreachable', 'retention-conflict', 'cannot-flush'],
  danger: ['unhealthy', 'critical', 'failed', 'unrecoverable', 'missing', 'corrupt', 'out', 'lost', 'hung', 'misconfigured', 'credential-refused', 'down', 'failing', 'stalled', 'device-failing', 'problem'],
};

export function toneOf(status) {
  const name = String(status).toLowerCase();
  return Object.keys(TONES).find((tone) => TONES[tone].includes(name)) ?? 'secondary';
}

export const Icon = ({ name }) => html`<i class="bi bi-${name}" aria-hidden="true"></i>`;

export const Status = ({ value, tone = toneOf(value), children }) =>
  html`<span class="status tone-${tone}">${children ?? format.words(value)}</span>`;

export const Time = ({ value, fallback = format.MISSING }) =>
  value
    ? html`<time class="text-nowrap" datetime=${value} title=${new Date(value).toLocaleString()}>${format.relativeTime(value)}</time>`
    : fallback;

export const Detail = ({ children }) => children && html`<div class="detail">${children}</div>`;

export function Progress({ fraction, label, tone = 'accent' }) {
  const percent = Math.round(100 * Math.min(1, Math.max(0, fraction || 0)));
  return html`
    <div class="progress tone-${tone}" role="progressbar" aria-label=${label} aria-valuenow=${percent}>
      <div class="progress-bar" style=${{ width: `${percent}%` }}></div>
    </div>`;
}

export const PageHeader = ({ title, subtitle, children }) => html`
  <header class="page-header">
    <div><h1>${title}</h1><p>${subtitle}</p></div>
    <div class="actions">${children}</div>
  </header>`;

export const Card = ({ title, actions, id, children }) => html`
  <section class="card" id=${id}>
    ${title && html`<div class="card-header"><h2>${title}</h2><div class="actions">${actions}</div></div>`}
    ${children}
  </section>`;

export const Stat = ({ label, value, children }) => html`
  <div class="card stat">
    <div class="stat-label">${label}</div>
    <div class="stat-value">${value}</div>
    ${children}
  </div>`;

export const Empty = ({ icon = 'inbox', title, children }) => html`
  <div class="empty"><${Icon} name=${icon} /><strong>${title}</strong><span>${children}</span></div>`;

/** Says why a bucket offers no changes. */
export const ReadOnlyNotice = ({ replica, demoted }) => (replica || demoted) && html`
  <div class="alert alert-secondary full" id="read-only-notice" role="note">
    ${replica
      ? 'This bucket is a read-only replica. Make changes on the primary site.'
      : 'This site is demoted for a switch, so its replicated buckets are read-only. Make changes on the site that is promoted.'}
  </div>`;

export const Tabs = ({ tabs, current }) => html`
  <nav class="nav nav-underline" aria-label="Sections">
    ${tabs.map(([href, label]) => html`
      <a class="nav-link ${href === current ? 'active' : ''}" href=${href} aria-current=${href === current ? 'page' : null}>${label}</a>`)}
  </nav>`;

/** Renders the loading and error states of a `useResource` result, and else calls its child. */
export function Loaded({ resource: { data, error }, children }) {
  if (data) {
    return html`
      ${error && html`<div class="outdated">Could not refresh. ${error.message}</div>`}
      ${children(data)}`;
  }
  if (error?.status === 403) return html`<${Empty} icon="lock" title="You may not see this">${error.message}<//>`;
  if (error) {
    return html`
      <${Empty} icon="exclamation-octagon" title="Could not load this section">
        ${error.message}<br />
        <button class="btn btn-sm btn-default mt-3" onClick=${() => notifyChange()}>Try again</button>
      <//>`;
  }
  return html`<div class="empty" role="status"><span class="spinner-border spinner-border-sm"></span>Loading</div>`;
}

const collator = new Intl.Collator('en', { numeric: true });

/** Rows without a value come last in either direction. */
function compare(a, b, sign) {
  if (a == null || b == null) return (a == null) - (b == null);
  return sign * (typeof a === 'string' ? collator.compare(a, b) : a - b);
}

/** The order of a table. A column's heading switches between ascending, descending and the order given. */
export function useSorting(onChange) {
  const [order, setOrder] = useState();
  const directionOf = (heading) => (order?.heading === heading ? order.direction : undefined);
  function toggle(heading) {
    const direction = directionOf(heading);
    setOrder(direction === 'descending' ? undefined : { heading, direction: direction ? 'descending' : 'ascending' });
    onChange?.();
  }
  function sort(rows, columns) {
    const key = columns.find(([heading]) => directionOf(heading))?.[3];
    const valueOf = typeof key === 'function' ? key : (row) => row[key];
    return key ? rows.toSorted((a, b) => compare(valueOf(a), valueOf(b), order.direction === 'ascending' ? 1 : -1)) : rows;
  }
  return { active: !!order, directionOf, toggle, sort };
}

/**
 * @param columns each a heading, a cell function, an optional class and, if it can be sorted, the member or function to sort by
 * @param limit how many rows to show, after sorting all of them
 * @param partial whether the node has more rows than these, which sorting therefore misses
 * @param sorting the `useSorting` of a caller that sorts the rows itself, to show one page of them
 */
export function Table({ rows, columns, rowKey, empty, limit, partial, sorting }) {
  const own = useSorting();
  const { active, directionOf, toggle } = sorting ?? own;
  if (!rows.length) return empty;
  return html`
    ${partial && active && html`<div class="outdated" role="status">Only the rows on this page are sorted.</div>`}
    <div class="table-responsive">
      <table class="table">
        <thead><tr>${columns.map(([heading, , style, sortKey]) => html`
          <th scope="col" class=${style} aria-sort=${directionOf(heading)}>
            ${sortKey
              ? html`<button type="button" class="sort" onClick=${() => toggle(heading)}>${heading}</button>`
              : heading || html`<span class="visually-hidden">Actions</span>`}
          </th>`)}
        </tr></thead>
        <tbody>${own.sort(rows, columns).slice(0, limit).map((row) => html`
          <tr key=${rowKey?.(row)}>${columns.map(([heading, cell, style]) => html`
            <td class=${style} data-label=${heading}><div>${cell(row)}</div></td>`)}
          </tr>`)}
        </tbody>
      </table>
    </div>`;
}

export const Facts = ({ items }) => html`
  <dl class="facts">${items.filter(Boolean).map(([term, value]) => html`<dt>${term}</dt><dd>${value ?? format.MISSING}</dd>`)}</dl>`;

const toasts = createStore([]);

export function toast(message, tone = 'success') {
  const entry = { message, tone };
  toasts.set([...toasts.get().slice(-3), entry]);
  setTimeout(() => toasts.set(toasts.get().filter((other) => other !== entry)), TOAST_MILLIS);
}

const InMenu = createContext(false);

function Button({ style, children, ...attributes }) {
  const look = useContext(InMenu) ? { role: 'menuitem', tabindex: -1 } : { class: `btn ${style}` };
  return html`<button type="button" ...${look} ...${attributes}>${children}</button>`;
}

/** A menu of the buttons that act on `subject`. The native popover closes on Escape and on a click elsewhere. */
export function ActionMenu({ subject, children }) {
  const id = useId();
  const opener = useRef();
  const menu = useRef();
  const [open, setOpen] = useState(false);
  function toggle(event) {
    event.preventDefault();
    if (!menu.current.togglePopover()) return;
    const { top, bottom, right } = opener.current.getBoundingClientRect();
    const { offsetWidth: width, offsetHeight: height, style } = menu.current;
    style.left = `${window.scrollX + Math.max(0, right - width)}px`;
    style.top = `${window.scrollY + (bottom + height > window.innerHeight && top > height ? top - height : bottom)}px`;
    menu.current.firstElementChild.focus();
  }
  function close() {
    menu.current.hidePopover();
    opener.current.focus();
  }
  function moveFocus(event) {
    if (event.key === 'Tab') close();
    const items = [...menu.current.children];
    const index = items.indexOf(event.target);
    const next = { ArrowDown: (index + 1) % items.length, ArrowUp: index - 1, Home: 0, End: -1 }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    items.at(next).focus();
  }
  const label = `Actions for ${subject}`;
  return html`
    <button type="button" class="btn btn-sm btn-default" ref=${opener} popovertarget=${id} aria-haspopup="menu" aria-expanded=${open}
      aria-label=${label} onClick=${toggle} onKeyDown=${(event) => event.key === 'ArrowDown' && toggle(event)}>
      Actions <${Icon} name="chevron-down" />
    </button>
    <div class="action-menu" id=${id} ref=${menu} popover="auto" role="menu" aria-label=${label}
      onToggle=${(event) => setOpen(event.newState === 'open')} onClick=${close} onKeyDown=${moveFocus}>
      <${InMenu.Provider} value=${true}>${children}<//>
    </div>`;
}

/** Runs an asynchronous action and reports its outcome in a toast. */
export function ActionButton({ action, done, style = 'btn-sm btn-default', children }) {
  const [busy, setBusy] = useState(false);
  async function run() {
    if (busy) return;
    setBusy(true);
    try {
      await action();
      if (done) toast(done);
    } catch (error) {
      toast(error.message, 'danger');
    }
    setBusy(false);
  }
  return html`<${Button} style=${style} aria-busy=${busy} onClick=${run}>${children}<//>`;
}

const dialog = createStore(null);

let closeGuard;

export function closeDialog() {
  if (closeGuard?.() ?? true) dialog.set(null);
}

/** Lets the open dialog refuse to close, whatever asks it to, by returning false from `mayClose`. */
export function useCloseGuard(mayClose) {
  useEffect(() => {
    closeGuard = mayClose;
    return () => (closeGuard = undefined);
  });
}

/** A button that shows its `dialog` element. */
export const DialogButton = ({ dialog: content, style = 'btn-sm btn-default', label, children }) =>
  html`<${Button} style=${style} aria-label=${label} title=${label} aria-haspopup="dialog" onClick=${() => dialog.set(content)}>${children}<//>`;

export function showDialog(content) {
  dialog.set(content);
}

/** What had the focus before the first of the dialogs that have led to the open one. */
let dialogOpener;

/** The dialog's action may have removed its opener, as with the row of a deleted key. */
function returnFocus() {
  if (dialog.get()) return;
  (dialogOpener?.isConnected ? dialogOpener : document.querySelector('main'))?.focus();
  dialogOpener = undefined;
}

/** A modal. The native element traps the focus and closes on Escape. */
export function Dialog({ title, wide, children }) {
  const element = useRef();
  const titleId = useId();
  useEffect(() => {
    dialogOpener ??= document.activeElement;
    element.current.showModal();
    element.current.querySelector('input, select, textarea')?.focus();
    return () => setTimeout(returnFocus);
  }, []);
  // Browsers do not always let a page prevent Escape, so a dialog that refuses to close opens again.
  function onClose() {
    closeDialog();
    if (dialog.get()) element.current?.showModal();
  }
  return html`
    <dialog ref=${element} class=${wide ? 'wide' : ''} aria-labelledby=${titleId} onClose=${onClose}>
      <header>
        <h2 id=${titleId}>${title}</h2>
        <button type="button" class="btn-close" aria-label="Close" onClick=${closeDialog}></button>
      </header>
      ${children}
    </dialog>`;
}

/**
 * Shows something that cannot be shown again. Only its Done button closes it: Escape, the cross and
 * leaving the page do not.
 *
 * @param what its name in the warning, such as "invitation"
 */
export function SecretDialog({ title, what = 'secret', wide, children }) {
  const [warned, setWarned] = useState(false);
  const done = useRef(false);
  const owner = useRef(session.get()?.user);
  const notice = useRef();
  useCloseGuard(() => {
    if (done.current || session.get()?.user !== owner.current) return true;
    setWarned(true);
    notice.current.scrollIntoView({ block: 'nearest' });
    return false;
  });
  useEffect(() => {
    const ask = (event) => event.preventDefault();
    addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, []);
  function close() {
    done.current = true;
    closeDialog();
  }
  return html`
    <${Dialog} title=${title} wide=${wide}>
      <div class="outdated" role="alert" ref=${notice}>
        ${warned
          ? html`<strong>The ${what} is lost when this dialog closes. Copy it, then choose Done.</strong>`
          : `Copy the ${what} now. It cannot be shown again.`}
      </div>
      ${children}
      <footer><button type="button" class="btn btn-primary" onClick=${close}>Done</button></footer>
    <//>`;
}

/** A `ref` that scrolls its element into view when it appears. */
export const reveal = (element) => element?.scrollIntoView({ block: 'nearest' });

function readForm(form) {
  const values = {};
  for (const field of form.elements) {
    if (!field.name) continue;
    if (field.dataset.choice) values[field.name] = [...(values[field.name] ?? []), ...(field.checked ? [field.value] : [])];
    else if (field.type === 'checkbox') values[field.name] = field.checked;
    else if (field.type === 'radio') values[field.name] = field.checked ? field.value : values[field.name];
    else if (field.type === 'file') values[field.name] = field.files[0];
    else if (field.value !== '') values[field.name] = field.type === 'number' ? field.valueAsNumber : field.value;
  }
  return values;
}

export const FieldMessages = createContext({});

/**
 * Passes the non-empty fields to `onSubmit` and shows the error that it throws.
 *
 * - A refusal that names a field, such as `rules[9].keep_noncurrent`, appears at the `Field` or `Choices`
 *   whose `name` is that path or a part of it, and other fields in its text are called by their labels.
 *   Where the API has other names than the form, list them in the field's `param`, separated by spaces.
 *   The server names a field with `ValidationErrors`, or with the detail `field`.
 * - For a check of the page's own, or to reword a refusal, throw `fieldError(name, sentence)` of api.js.
 * - If a call that carries a `version`, a `revision` or If-Match comes too late, the form says that someone
 *   else has changed the setting, and offers to reload. `conflictError()` of api.js does the same.
 * - An error's `remedy`, if it has one, is the button or link that helps. It is shown below the message.
 */
export function Form({ onSubmit, submitLabel, danger, readOnly, extraActions, children }) {
  const element = useRef();
  const [{ busy, error, controls, messages = {}, summary }, setState] = useState({});
  useEffect(() => {
    for (const control of controls ?? []) control.closest('details')?.setAttribute('open', '');
    const first = controls?.[0];
    (first?.querySelector('input') ?? first)?.focus();
    first?.parentElement.scrollIntoView({ block: 'nearest' });
  }, [controls]);
  async function submit(event) {
    event.preventDefault();
    if (busy) return;
    const form = event.target;
    setState({ busy: true });
    try {
      await onSubmit(readForm(form), event.submitter?.value);
      setState({});
    } catch (thrown) {
      setState({ error: thrown, ...placeError(form, thrown) });
    }
  }
  function reload() {
    notifyChange();
    setState({});
    element.current.reset();
    if (element.current.closest('dialog')) closeDialog();
  }
  const remedy = error?.conflict ? html`<${Button} style="btn-sm btn-default" onClick=${reload}>Reload<//>` : error?.remedy;
  return html`
    <form ref=${element} onSubmit=${submit}>
      <div class="form-body">
        <fieldset class="fields" disabled=${readOnly}><${FieldMessages.Provider} value=${messages}>${children}<//></fieldset>
      </div>
      ${!readOnly && html`
        <footer>
          ${error && html`
            <div class="alert alert-danger" role=${controls.length ? null : 'alert'}>
              ${summary}${remedy && html`<div class="mt-2">${remedy}</div>`}
            </div>`}
          <button class="btn ${danger ? 'btn-danger' : 'btn-primary'}" aria-busy=${busy}>${submitLabel}</button>
          ${extraActions}
        </footer>`}
    </form>`;
}

/** Returns the attributes by which a `Form` finds a control, and the element with its error, if it has one. */
export function useFieldError(id, name, param) {
  const params = [name, param].filter(Boolean).join(' ');
  const message = useContext(FieldMessages)[params];
  return [
    { 'data-params': params, 'aria-invalid': message && 'true' },
    message && html`<div class="field-error" id="${id}-error" role="alert">${message}</div>`,
  ];
}

export function FormDialog({ title, wide, onSubmit, done, ...form }) {
  async function submit(values) {
    const shown = dialog.get();
    const result = await onSubmit(values);
    // The action may have shown its result in another dialog.
    if (dialog.get() === shown) closeDialog();
    if (done) toast(done);
    if (result?.obtained) toast(`Check what was obtained with it: ${result.obtained.map(({ id }) => id).join(', ')}`, 'warning');
  }
  const cancel = html`<button type="button" class="btn btn-default" onClick=${closeDialog}>Cancel</button>`;
  return html`<${Dialog} title=${title} wide=${wide}><${Form} ...${form} onSubmit=${submit} extraActions=${cancel} /><//>`;
}

/**
 * A button that states the consequence, given as its children, before it runs the action.
 *
 * @param confirmName for an action that destroys data: the name that the user has to type
 */
export function ConfirmButton({ label, title, action, done, style, confirmName, children }) {
  function submit({ confirmation }) {
    if (confirmName && confirmation !== confirmName) throw fieldError('confirmation', `Type ${confirmName} to confirm.`);
    return action();
  }
  const content = html`
    <${FormDialog} title=${title} submitLabel=${label} danger onSubmit=${submit} done=${done}>
      <p class="full">${children}</p>
      ${confirmName && html`<${Field} name="confirmation" label=${html`Type <code>${confirmName}</code> to confirm`} required />`}
    <//>`;
  return html`<${DialogButton} dialog=${content} style=${style}>${label}<//>`;
}

/** An uncontrolled form field, so that a background reload does not discard what was typed. */
export function Field({ label, help, options, value, type = 'text', half, param, ...attributes }) {
  const id = useId();
  const [marks, error] = useFieldError(id, attributes.name, param);
  const shared = { id, 'aria-describedby': error ? `${id}-error` : help && `${id}-help`, ...marks, ...attributes };
  const helpText = html`${error}${help && html`<div class="form-text" id="${id}-help">${help}</div>`}`;
  if (type === 'checkbox') {
    return html`
      <div class="full form-check form-switch">
        <input class="form-check-input" type="checkbox" role="switch" defaultChecked=${value} ...${shared} />
        <label class="form-check-label" for=${id}>${label}</label>${helpText}
      </div>`;
  }
  const choices = options?.map((option) => (Array.isArray(option) ? option : [option, option]));
  return html`
    <div class=${half ? '' : 'full'}>
      <label class="form-label" for=${id}>${label}</label>
      ${choices
        ? html`<select class="form-select" ...${shared}>
            ${choices.map(([key, text]) => html`<option value=${key} defaultSelected=${key === value}>${text}</option>`)}
          </select>`
        : type === 'textarea'
          ? html`<textarea class="form-control font-monospace" rows="12" spellcheck=${false} defaultValue=${value ?? ''} ...${shared}></textarea>`
          : html`<input class="form-control" type=${type} defaultValue=${value ?? ''} autocomplete="off" ...${shared} />`}
      ${helpText}
    </div>`;
}

/**
 * A group of check boxes, whose form value is the array of the checked keys.
 *
 * @param options keys, or pairs of key and label
 */
export function Choices({ name, label, options, value = [], param, empty = 'None to choose from.' }) {
  const [marks, error] = useFieldError(useId(), name, param);
  return html`
    <fieldset class="full choices" data-params=${marks['data-params']}>
      <legend class="form-label">${label}</legend>
      ${error}
      ${options.map((option) => (Array.isArray(option) ? option : [option, option])).map(([key, text]) => html`
        <label class="form-check" key=${key}>
          <input class="form-check-input" type="checkbox" data-choice name=${name} value=${key} defaultChecked=${value.includes(key)} /> ${text}
        </label>`)}
      ${!options.length && html`<${Detail}>${empty}<//>`}
    </fieldset>`;
}

/** Text to paste elsewhere, with a button that copies it. */
export function Copyable({ text, block }) {
  const element = useRef();
  async function copy() {
    // Browsers offer the clipboard API only over HTTPS and on localhost.
    if (navigator.clipboard) return navigator.clipboard.writeText(text);
    getSelection().selectAllChildren(element.current);
    if (!document.execCommand('copy')) throw new Error('The text is selected. Copy it with the keyboard.');
  }
  return html`
    <div class="copyable ${block ? 'block' : ''}">
      <code ref=${element}>${text}</code><${ActionButton} action=${copy} done="Copied">Copy<//>
    </div>`;
}

export function Overlays() {
  const current = toasts.use();
  const region = useRef();
  // The most recently shown popover is above an open dialog.
  useEffect(() => {
    region.current.togglePopover(false);
    region.current.togglePopover(true);
  }, [current]);
  return html`
    ${dialog.use()}
    <div class="toasts" role="status" popover="manual" ref=${region}>
      ${current.map(({ message, tone }) => html`<div class="toast show tone-${tone}">${message}</div>`)}
    </div>`;
}
