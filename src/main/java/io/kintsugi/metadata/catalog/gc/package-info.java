/// The catalog side of garbage collection, which decides what can safely be deleted from the
/// origins.
@NullMarked
package io.kintsugi.metadata.catalog.gc;

import org.jspecify.annotations.NullMarked;
