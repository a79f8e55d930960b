/// Describe this package.
@NullMarked
package io.kintsugi.core.stream;

import org.jspecify.annotations.NullMarked;
