/// Describe this package.
@NullMarked
package io.kintsugi.catalog.origin;

import org.jspecify.annotations.NullMarked;
