/// Reads the history of a bucket and restores it to a point in time.
@NullMarked
package io.kintsugi.metadata.catalog.restore;

import org.jspecify.annotations.NullMarked;
