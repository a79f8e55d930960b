/// Describe this package.
@NullMarked
package io.kintsugi.heal.backfill;

import org.jspecify.annotations.NullMarked;
