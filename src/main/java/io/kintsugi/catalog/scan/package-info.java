/// Describe this package.
@NullMarked
package io.kintsugi.catalog.scan;

import org.jspecify.annotations.NullMarked;
