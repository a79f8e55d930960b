/// Configuration, caches and load reporting shared by the read and write paths.
@NullMarked
package io.kintsugi.storage.object.support;

import org.jspecify.annotations.NullMarked;
