/// Replicates catalog changes and snapshots to the origins and prunes old journal files.
@NullMarked
package io.kintsugi.metadata.journal.write;

import org.jspecify.annotations.NullMarked;
