/// Describe this package.
@NullMarked
package io.kintsugi.heal.pack;

import org.jspecify.annotations.NullMarked;
