/// Describe this package.
@NullMarked
package io.kintsugi.heal.repair;

import org.jspecify.annotations.NullMarked;
