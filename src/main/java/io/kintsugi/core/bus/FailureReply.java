package io.kintsugi.core.bus;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.eventbus.ReplyException;
import io.vertx.core.eventbus.ReplyFailure;

/// A handler's failure on its way to the caller. It is encoded as JSON only if it leaves the node,
/// because failures such as a missing key are routine.
final class FailureReply extends ReplyException {
  private final KintsugiException failure;

  FailureReply(KintsugiException failure) {
    super(ReplyFailure.RECIPIENT_FAILURE, failure.code().status(), failure.text());
    // The cause stays behind, as it does between nodes.
    this.failure = new KintsugiException(failure.code(), failure.text(), failure.details());
  }

  KintsugiException failure() {
    return failure;
  }

  @Override
  public String getMessage() {
    return JsonCodec.encodeToString(FailureBody.of(failure));
  }
}
