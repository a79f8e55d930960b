/// Describe this package.
@NullMarked
package io.kintsugi.catalog.heal;

import org.jspecify.annotations.NullMarked;
