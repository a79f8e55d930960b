/// Repositories of the `alert` schema.
@NullMarked
package io.kintsugi.alert.store;

import org.jspecify.annotations.NullMarked;
