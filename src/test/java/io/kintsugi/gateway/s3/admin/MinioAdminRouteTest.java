package io.kintsugi.gateway.s3.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;

class MinioAdminRouteTest {
  /// The handler audits every call but a GET.
  @Test
  void everyCallThatStandsForAChangeIsAudited() {
    var vertx = Vertx.vertx();
    try {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      var routes = new ArrayList<>(new MinioStoreCalls(env).routes());
      routes.addAll(new MinioKeyCalls(env.bus()).routes());
      routes.addAll(new MinioIdentityCalls(env.bus(), env.clock()).routes());
      routes.addAll(new MinioConfigCalls(env, new S3Region(null)).routes());

      assertThat(routes)
          .filteredOn(route -> !route.action().matches("(get|list).*"))
          .isNotEmpty()
          .noneMatch(route -> route.method().equals("GET"));
    } finally {
      vertx.close().await();
    }
  }
}
