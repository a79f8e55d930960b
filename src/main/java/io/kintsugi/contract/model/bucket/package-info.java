/// The settings and usage of a bucket.
@NullMarked
package io.kintsugi.contract.model.bucket;

import org.jspecify.annotations.NullMarked;
