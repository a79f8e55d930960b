/// Describe this package.
@NullMarked
package io.kintsugi.s3.http;

import org.jspecify.annotations.NullMarked;
