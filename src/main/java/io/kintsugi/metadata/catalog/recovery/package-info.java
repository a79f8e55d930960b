/// Takes snapshots, and rebuilds the catalog from them, the journal and unjournaled versions.
@NullMarked
package io.kintsugi.metadata.catalog.recovery;

import org.jspecify.annotations.NullMarked;
