/// Verifies shards on the node that hosts their origin, so that only findings cross the bus.
@NullMarked
package io.kintsugi.storage.origin.verify;

import org.jspecify.annotations.NullMarked;
