/// Describe this package.
@NullMarked
package io.kintsugi.catalog.object;

import org.jspecify.annotations.NullMarked;
