package io.kintsugi.testing;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Hosts the in-memory catalog, origins and policy service on one event loop.
public final class Neighbours extends VerticleBase {
  public final CatalogTwin catalog = new CatalogTwin();
  public final OriginsTwin origins;
  public final PolicyTwin policy = new PolicyTwin();
  private @Nullable RuntimeEnvironment env;

  public Neighbours(int disks) {
    origins = new OriginsTwin(disks);
  }

  /// Stores a segment in the catalog and on its origins.
  public StoredSegment keep(StoredSegment stored) {
    origins.keep(stored);
    catalog.keep(stored);
    return stored;
  }

  public RuntimeEnvironment env() {
    return Objects.requireNonNull(env, "not started yet");
  }

  @Override
  public Future<?> start() {
    var here = VertxEnvironment.of(vertx, config());
    env = here;
    catalog.answer(here);
    origins.answer(here);
    policy.answer(here);
    return here.bus().registered();
  }
}
