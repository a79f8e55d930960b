/// Describe this package.
@NullMarked
package io.kintsugi.origin.health;

import org.jspecify.annotations.NullMarked;
