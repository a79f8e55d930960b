/// The offline cache: keeps recently read objects on local disk and serves them when their origins
/// are unavailable.
@NullMarked
package io.kintsugi.storage.cache;

import org.jspecify.annotations.NullMarked;
