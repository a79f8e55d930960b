/// Describe this package.
@NullMarked
package io.kintsugi.origin.verify;

import org.jspecify.annotations.NullMarked;
