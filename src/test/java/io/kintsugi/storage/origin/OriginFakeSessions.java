package io.kintsugi.storage.origin;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/// An in-memory fake of the catalog's write sessions.
final class OriginFakeSessions {
  final List<String> opened = new CopyOnWriteArrayList<>();
  final List<String> closed = new CopyOnWriteArrayList<>();
  volatile long leaseMillis = 30_000;
  volatile boolean unavailable;

  /// Makes every renewal fail.
  volatile boolean lost;

  void registerHandlers(MessageBus bus) {
    bus.handle(CatalogContract.OPEN_SESSION, _ -> open());
    bus.handle(CatalogContract.RENEW_SESSION, request -> renew(request.sessionId()));
    bus.handle(
        CatalogContract.CLOSE_SESSION,
        request -> {
          closed.add(request.sessionId());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private Future<Session> open() {
    if (unavailable) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "Catalog unavailable"));
    }
    var id = HexFormat.of().toHexDigits(0xabcdef0000000000L + opened.size());
    opened.add(id);
    return Future.succeededFuture(new Session(id, leaseMillis));
  }

  private Future<Session> renew(String id) {
    return lost
        ? Future.failedFuture(KintsugiException.of(FailureCode.CONFLICT, "Session is closed"))
        : Future.succeededFuture(new Session(id, leaseMillis));
  }
}
