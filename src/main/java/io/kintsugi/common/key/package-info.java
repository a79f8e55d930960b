/// The order of object keys, and the aliases of conflicting files.
@NullMarked
package io.kintsugi.common.key;

import org.jspecify.annotations.NullMarked;
