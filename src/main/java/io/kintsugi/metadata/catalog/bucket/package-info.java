/// Buckets, their versioning rules and the durability report.
@NullMarked
package io.kintsugi.metadata.catalog.bucket;

import org.jspecify.annotations.NullMarked;
