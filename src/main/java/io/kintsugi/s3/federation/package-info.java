/// Describe this package.
@NullMarked
package io.kintsugi.s3.federation;

import org.jspecify.annotations.NullMarked;
