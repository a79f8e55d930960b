/// Updates of the heal queue that are part of other transactions, such as deleting an object or
/// closing a write session.
@NullMarked
package io.kintsugi.metadata.catalog.healqueue;

import org.jspecify.annotations.NullMarked;
