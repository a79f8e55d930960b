/// The driver for S3-compatible buckets. It emulates files, directories and renames with objects.
@NullMarked
package io.kintsugi.storage.driver.s3;

import org.jspecify.annotations.NullMarked;
