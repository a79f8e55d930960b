// Re-exports the libraries that index.html loads as globals. Values interpolated into `html`
// become text nodes or attribute values, never markup.
export const { render, createContext } = preact;
export const { useContext, useEffect, useErrorBoundary, useId, useMemo, useRef, useState } = preactHooks;
export const html = htm.bind((type, props, ...children) => preact.h(type, props, ...children.map(revealControls)));

// Control characters are invisible, and those that change the direction of text can disguise a
// name or scramble the sentence around it. Tabs and line feeds are left to act as white space.
const CONTROLS = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g; // eslint-disable-line no-control-regex

function revealControls(child) {
  if (Array.isArray(child)) return child.map(revealControls);
  if (typeof child !== 'string') return child;
  return child.replace(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** A value that components can observe with `use()`. */
export function createStore(initial) {
  let value = initial;
  const listeners = new Set();
  return {
    get: () => value,
    set(next) {
      value = next;
      listeners.forEach((listener) => listener(next));
    },
    use() {
      const [current, setCurrent] = useState(value);
      useEffect(() => {
        listeners.add(setCurrent);
        setCurrent(value);
        return () => listeners.delete(setCurrent);
      }, []);
      return current;
    },
  };
}
