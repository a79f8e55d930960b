@NullMarked
package io.kintsugi.s3.bucket;

import org.jspecify.annotations.NullMarked;
