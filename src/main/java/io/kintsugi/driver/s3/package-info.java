/// Describe this package.
@NullMarked
package io.kintsugi.driver.s3;

import org.jspecify.annotations.NullMarked;
