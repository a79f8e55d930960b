/// Describe this package.
@NullMarked
package io.kintsugi.heal.queue;

import org.jspecify.annotations.NullMarked;
