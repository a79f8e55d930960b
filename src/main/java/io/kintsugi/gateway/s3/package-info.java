/// The stateless S3 gateway. It authenticates requests, verifies their bodies and forwards them
/// over the bus.
@NullMarked
package io.kintsugi.gateway.s3;

import org.jspecify.annotations.NullMarked;
