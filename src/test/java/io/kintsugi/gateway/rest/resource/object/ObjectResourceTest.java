package io.kintsugi.gateway.rest.resource.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.rest.RestFixture;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import org.junit.jupiter.api.Test;

/// Tests the object endpoints against stubbed features.
class ObjectResourceTest extends RestFixture {
  @Test
  void shardMapOfAFileInATreeNamesTheRightCommand() {
    var missing = KintsugiException.of(FailureCode.NOT_FOUND, "No bucket", FailureReason.BUCKET);
    VertxEnvironment.of(vertx, TestVerticles.PROCESS)
        .bus()
        .handle(CatalogContract.FIND_OBJECT, _ -> Future.failedFuture(missing));
    var path = "/api/v1/buckets/photos/shards?key=a.jpg";

    assertThat(client.get(path).json().getString("message"))
        .contains("photos is a tree", "kintsugi trees file photos/a.jpg");

    stubs.fail(TreeContract.GET_TREE, KintsugiException.of(FailureCode.UNAVAILABLE, "gone"));
    assertThat(client.get(path).json().getString("message")).isEqualTo("No bucket");
  }
}
