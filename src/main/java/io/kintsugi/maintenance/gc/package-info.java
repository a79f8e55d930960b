/// Reclaims the space of deleted and orphaned shards, compacts packs and manages safe mode. The
/// catalog decides what is garbage; this package deletes it.
@NullMarked
package io.kintsugi.maintenance.gc;

import org.jspecify.annotations.NullMarked;
