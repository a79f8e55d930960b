/// Describe this package.
@NullMarked
package io.kintsugi.driver.s3.client;

import org.jspecify.annotations.NullMarked;
