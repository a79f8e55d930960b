/// HTTP transport for the S3 gateway: body streaming and verification, responses and idle timeouts.
@NullMarked
package io.kintsugi.gateway.s3.http;

import org.jspecify.annotations.NullMarked;
