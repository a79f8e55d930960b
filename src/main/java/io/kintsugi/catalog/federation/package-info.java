/// Describe this package.
@NullMarked
package io.kintsugi.catalog.federation;

import org.jspecify.annotations.NullMarked;
