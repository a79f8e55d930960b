/// Describe this package.
@NullMarked
package io.kintsugi.driver.local;

import org.jspecify.annotations.NullMarked;
