/// Describe this package.
@NullMarked
package io.kintsugi.driver.support;

import org.jspecify.annotations.NullMarked;
