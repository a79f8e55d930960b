/// Handlers that translate S3 operations into bus requests.
@NullMarked
package io.kintsugi.gateway.s3.handler;

import org.jspecify.annotations.NullMarked;
