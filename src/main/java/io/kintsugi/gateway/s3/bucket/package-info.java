/// The configuration documents of buckets, as the S3 gateway caches them.
@NullMarked
package io.kintsugi.gateway.s3.bucket;

import org.jspecify.annotations.NullMarked;
