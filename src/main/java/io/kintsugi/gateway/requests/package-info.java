/// Records the requests of both gateways for viewers, the access log and the error log.
@NullMarked
package io.kintsugi.gateway.requests;

import org.jspecify.annotations.NullMarked;
