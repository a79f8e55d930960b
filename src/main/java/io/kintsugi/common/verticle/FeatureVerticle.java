package io.kintsugi.common.verticle;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import java.nio.file.Path;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A verticle that gets a settings record before it is deployed, and can be given new ones while it
/// runs.
public abstract class FeatureVerticle<S extends Record> extends VerticleBase {
  /// The settings of a verticle that has none.
  public record NoSettings() {}

  private @Nullable ProcessIdentity process;
  private volatile @Nullable S settings;
  private Function<S, Future<?>> reloadHandler = _ -> Future.succeededFuture();

  public final FeatureVerticle<S> configure(ProcessIdentity process, S settings) {
    this.process = process;
    this.settings = settings;
    return this;
  }

  protected final ProcessIdentity process() {
    return requireNonNull(process, "The verticle is not configured");
  }

  /// Returns the settings of the last reload that succeeded, or else the initial ones.
  protected final S settings() {
    return requireNonNull(settings, "The verticle is not configured");
  }

  protected final RuntimeEnvironment createEnvironment() {
    return VertxEnvironment.of(vertx, process());
  }

  protected final Future<KeyRing> loadKeys(Path keyFile) {
    return vertx
        .executeBlocking(() -> ProcessKeyRings.get(keyFile), false)
        .map(keys -> requireNonNull(keys));
  }

  /// Sets what applies the settings that the verticle does not look up each time it needs them.
  protected final void onReload(Function<S, Future<?>> handler) {
    reloadHandler = handler;
  }

  /// Applies `next` on the context of the deployed verticle. Can be repeated.
  public final Future<Void> reload(S next) {
    var applied = Promise.<Void>promise();
    context.runOnContext(_ ->
        Future.succeededFuture(next)
            .compose(_ -> reloadHandler.apply(next))
            .<Void>compose(_ -> {
              settings = next;
              return Future.succeededFuture();
            })
            .onComplete(applied));
    return applied.future();
  }
}
