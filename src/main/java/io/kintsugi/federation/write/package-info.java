/// Describe this package.
@NullMarked
package io.kintsugi.federation.write;

import org.jspecify.annotations.NullMarked;
