/// Serves part of the administration API over gRPC, through the handlers of the REST API.
@NullMarked
package io.kintsugi.gateway.rest.grpc;

import org.jspecify.annotations.NullMarked;
