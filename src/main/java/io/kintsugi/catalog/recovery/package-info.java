/// Rebuilds the catalog by replaying the journal and importing unjournaled versions.
@NullMarked
package io.kintsugi.catalog.recovery;

import org.jspecify.annotations.NullMarked;
