/// Repositories of the `alert` schema.
@NullMarked
package io.kintsugi.monitoring.alert.store;

import org.jspecify.annotations.NullMarked;
