/// The client side of the offline cache.
@NullMarked
package io.kintsugi.common.cache;

import org.jspecify.annotations.NullMarked;
