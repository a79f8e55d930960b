/// Reads the journals on the origins, checks the catalog against them and rebuilds it.
@NullMarked
package io.kintsugi.metadata.journal.recovery;

import org.jspecify.annotations.NullMarked;
