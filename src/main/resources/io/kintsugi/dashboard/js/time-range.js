// The time range of a page, which is kept in its URL as `period`, or as `from` and `to`.
import { html } from './lib.js';
import { DialogButton, Field, FormDialog } from './components.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const MAX_DAYS = 400;
const PERIODS = new Map([['15m', 15 * MINUTE], ['1h', HOUR], ['6h', 6 * HOUR], ['24h', DAY], ['7d', 7 * DAY], ['30d', 30 * DAY], ['1y', 365 * DAY]]);

/** Formats a time in the browser's zone. The date is left out for today, and the year for this year. */
export function localTime(millis) {
  const [time, now] = [new Date(millis), new Date()];
  const clock = time.toLocaleTimeString('en-GB', { timeStyle: time.getSeconds() ? 'medium' : 'short' });
  if (time.toDateString() === now.toDateString()) return clock;
  const year = time.getFullYear() === now.getFullYear() ? undefined : 'numeric';
  return `${time.toLocaleDateString('en-GB', { day: 'numeric', month: 'short', year })} ${clock}`;
}

/** Returns the value of a `datetime-local` field. */
export const toFieldValue = (millis, withSeconds) =>
  new Date(millis - new Date(millis).getTimezoneOffset() * MINUTE).toISOString().slice(0, withSeconds ? 19 : 16);

/** Returns the current page's address with some parameters changed. An empty value removes one. */
export function linkWith(query, changes) {
  const changed = new URLSearchParams(query);
  Object.entries(changes).forEach(([name, value]) => (value ? changed.set(name, value) : changed.delete(name)));
  return `${location.hash.split('?')[0]}?${changed}`;
}

/** @returns {{lengthMillis: number, period?: string, toMillis?: number}} a period that ends now, or a fixed range */
export function readRange(query, defaultPeriod) {
  const [from, to] = ['from', 'to'].map((name) => Date.parse(query.get(name)));
  if (from > 0 && from < to && to - from <= MAX_DAYS * DAY) return { lengthMillis: to - from, toMillis: to };
  const period = PERIODS.has(query.get('period')) ? query.get('period') : defaultPeriod;
  return { period, lengthMillis: PERIODS.get(period) };
}

/** Shows a fixed range of at least a minute. The browser's Back button returns to the previous one. */
export function showRange(query, fromMillis, toMillis) {
  const [from, to] = [fromMillis, Math.max(toMillis, fromMillis + MINUTE)].map((millis) => new Date(millis).toISOString());
  location.hash = linkWith(query, { period: '', from, to });
}

function RangeDialog({ query, range }) {
  const end = range.toMillis ?? Math.ceil(Date.now() / MINUTE) * MINUTE;
  function submit(values) {
    const [from, to] = [Date.parse(values.from), Date.parse(values.to)];
    if (!(from < to)) throw new Error('The start must be before the end.');
    if (from <= 0 || to - from > MAX_DAYS * DAY) throw new Error(`Choose at most ${MAX_DAYS} days, after 1970.`);
    showRange(query, from, to);
  }
  return html`
    <${FormDialog} title="Choose a time range" submitLabel="Show" onSubmit=${submit}>
      <${Field} half required name="from" label="From" type="datetime-local" value=${toFieldValue(end - range.lengthMillis)} />
      <${Field} half required name="to" label="To" type="datetime-local" value=${toFieldValue(end)} />
      <p class="full detail">Times are in your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.</p>
    <//>`;
}

export function RangePicker({ query, range }) {
  const { period, toMillis, lengthMillis } = range;
  return html`
    <nav class="btn-group range-picker" aria-label="Period">
      ${[...PERIODS.keys()].map((name) => html`
        <a class="btn btn-default ${name === period ? 'active' : ''}" aria-current=${name === period}
          href=${linkWith(query, { period: name, from: '', to: '' })}>${name}</a>`)}
    </nav>
    <${DialogButton} style="btn-default custom-range ${period ? '' : 'active'}" dialog=${html`<${RangeDialog} query=${query} range=${range} />`}>
      ${period ? 'Custom' : `${localTime(toMillis - lengthMillis)} to ${localTime(toMillis)}`}
    <//>`;
}
