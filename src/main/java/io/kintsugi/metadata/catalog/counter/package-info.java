/// Maintains the counts of versions and segments by placement, from which reports are computed.
@NullMarked
package io.kintsugi.metadata.catalog.counter;

import org.jspecify.annotations.NullMarked;
