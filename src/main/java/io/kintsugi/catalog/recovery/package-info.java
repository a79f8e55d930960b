/// Describe this package.
@NullMarked
package io.kintsugi.catalog.recovery;

import org.jspecify.annotations.NullMarked;
