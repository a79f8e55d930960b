/// Serves part of the administration API over gRPC, through the handlers of the REST API.
@NullMarked
package io.kintsugi.rest.grpc;

import org.jspecify.annotations.NullMarked;
