/// Stores retention policies and deletes what has expired under them.
@NullMarked
package io.kintsugi.metadata.catalog.retention;

import org.jspecify.annotations.NullMarked;
