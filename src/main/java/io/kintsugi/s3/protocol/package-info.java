/// Describe this package.
@NullMarked
package io.kintsugi.s3.protocol;

import org.jspecify.annotations.NullMarked;
