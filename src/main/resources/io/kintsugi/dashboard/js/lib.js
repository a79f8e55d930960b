// Re-exports the libraries that index.html loads as globals. Values interpolated into `html`
// become text nodes or attribute values, never markup.
export const { render, createContext } = preact;
export const { useContext, useEffect, useId, useMemo, useRef, useState } = preactHooks;
export const html = htm.bind(preact.h);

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
