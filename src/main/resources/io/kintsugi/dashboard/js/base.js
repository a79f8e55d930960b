/** The path under which a proxy serves the node, such as `/storage`. Usually empty. */
export const BASE_PATH = location.pathname.replace(/\/+$/, '');

/** Returns the address of one of the node's paths, such as `/api/v1/buckets`. */
export const nodeUrl = (path) => location.origin + BASE_PATH + path;
