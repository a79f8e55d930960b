/// Replicates every catalog change to the origins and rebuilds a lost catalog from them.
@NullMarked
package io.kintsugi.metadata.journal;

import org.jspecify.annotations.NullMarked;
