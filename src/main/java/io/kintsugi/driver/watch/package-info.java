/// Describe this package.
@NullMarked
package io.kintsugi.driver.watch;

import org.jspecify.annotations.NullMarked;
