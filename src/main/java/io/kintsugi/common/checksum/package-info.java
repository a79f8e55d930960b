/// Computes and combines the checksums that S3 clients attach to objects and parts.
@NullMarked
package io.kintsugi.common.checksum;

import org.jspecify.annotations.NullMarked;
