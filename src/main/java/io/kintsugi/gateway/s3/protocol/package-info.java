/// The S3 wire format: operations, headers, XML documents, checksums and error codes.
@NullMarked
package io.kintsugi.gateway.s3.protocol;

import org.jspecify.annotations.NullMarked;
