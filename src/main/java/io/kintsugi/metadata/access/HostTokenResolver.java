package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.HostTokenFiles;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ProvenanceContract;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Resolves the [host tokens][HostTokenFiles] of this node, also without a database.
///
/// A lookup needs a listing that began after it. All that wait share the next one, so a flood of
/// guesses or a disk that hangs occupies only one thread.
final class HostTokenResolver {
  private static final long LOOKUP_SECONDS = 2;

  private final Vertx vertx;
  private final InstantSource clock;
  private final HostTokenFiles files;
  private boolean listing;
  private @Nullable Promise<Map<String, Instant>> next;

  HostTokenResolver(Vertx vertx, InstantSource clock, HostTokenFiles files) {
    this.vertx = vertx;
    this.clock = clock;
    this.files = files;
  }

  /// Finds nothing if the directory cannot be read.
  Future<Optional<Principal>> find(String sha256) {
    if (next == null) {
      next = Promise.promise();
    }
    var tokens = next.future();
    listIfIdle();
    return tokens
        .timeout(LOOKUP_SECONDS, TimeUnit.SECONDS)
        .otherwise(Map.of())
        .map(expiries ->
            Optional.ofNullable(expiries.get(sha256))
                .filter(expires -> HostTokenFiles.isValid(expires, clock.instant()))
                .map(HostTokenResolver::toPrincipal));
  }

  private void listIfIdle() {
    var waiting = next;
    if (listing || waiting == null) {
      return;
    }
    listing = true;
    next = null;
    vertx
        .executeBlocking(files::list, false)
        .onComplete(result -> {
          listing = false;
          waiting.complete(result.succeeded() ? requireNonNull(result.result()) : Map.of());
          listIfIdle();
        });
  }

  private static Principal toPrincipal(Instant expires) {
    return new Principal(
        Principal.ADMIN_USER,
        ProvenanceContract.HOST_TOKEN_ID,
        List.of(Permission.ADMIN),
        Map.of(),
        expires);
  }
}
