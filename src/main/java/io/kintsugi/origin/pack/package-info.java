/// Describe this package.
@NullMarked
package io.kintsugi.origin.pack;

import org.jspecify.annotations.NullMarked;
