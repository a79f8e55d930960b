/// Describe this package.
@NullMarked
package io.kintsugi.core.bus;

import org.jspecify.annotations.NullMarked;
