/// Describe this package.
@NullMarked
package io.kintsugi.catalog.gc;

import org.jspecify.annotations.NullMarked;
