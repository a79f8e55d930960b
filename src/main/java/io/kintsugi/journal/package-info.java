/// Replicates every catalog change to the origins and rebuilds a lost catalog from them.
@NullMarked
package io.kintsugi.journal;

import org.jspecify.annotations.NullMarked;
