/// Takes snapshots, and rebuilds the catalog from them, the journal and unjournaled versions.
@NullMarked
package io.kintsugi.catalog.recovery;

import org.jspecify.annotations.NullMarked;
