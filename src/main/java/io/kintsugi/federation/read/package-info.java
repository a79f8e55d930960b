/// Describe this package.
@NullMarked
package io.kintsugi.federation.read;

import org.jspecify.annotations.NullMarked;
