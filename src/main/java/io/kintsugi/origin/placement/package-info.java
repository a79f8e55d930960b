/// Describe this package.
@NullMarked
package io.kintsugi.origin.placement;

import org.jspecify.annotations.NullMarked;
