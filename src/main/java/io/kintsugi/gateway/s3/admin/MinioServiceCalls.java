package io.kintsugi.gateway.s3.admin;

import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.plain;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.node.ConfigReloadContract;
import io.kintsugi.contract.node.ConfigReloadContract.ReloadConfig;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.stream.Stream;

/// Translates `mc admin service`.
///
/// Scripts restart MinIO to apply changed files, so every running node reloads its configuration
/// and certificate. All nodes check their files first, and none reloads if one would need a real
/// restart. A node that is down reads its files when it starts.
final class MinioServiceCalls {
  private final RuntimeEnvironment env;

  MinioServiceCalls(RuntimeEnvironment env) {
    this.env = env;
  }

  List<MinioAdminRoute> routes() {
    return List.of(plain("POST service", "reloadConfiguration", this::restart));
  }

  private Future<?> restart(Call call) {
    if (!call.param("action").equals("restart")) {
      throw S3GatewayException.notImplemented(
          "Kintsugi has not implemented this action. Stop the node's process or container instead.");
    }
    boolean dryRun = call.param("dry-run").equals("true");
    return listRunningNodes()
        .compose(nodes ->
            reload(nodes, true)
                .compose(_ -> dryRun ? Future.<Void>succeededFuture() : reload(nodes, false))
                .map(
                    new JsonObject()
                        .put("action", "restart")
                        .put("dryRun", dryRun)
                        .put(
                            "results",
                            nodes.stream().map(node -> JsonObject.of("host", node)).toList())));
  }

  private Future<List<String>> listRunningNodes() {
    return env.bus()
        .request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows())
        .map(list ->
            Stream.concat(
                    Stream.of(env.node()),
                    list.rows().stream().filter(NodeRow::live).map(NodeRow::name))
                .distinct()
                .toList());
  }

  private Future<Void> reload(List<String> nodes, boolean dryRun) {
    return Future.join(nodes.stream().map(node -> reload(node, dryRun)).toList()).mapEmpty();
  }

  private Future<?> reload(String node, boolean dryRun) {
    return env.bus()
        .request(ConfigReloadContract.RELOAD_CONFIG.onNode(node), new ReloadConfig(dryRun))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.conflict(
                        "Cannot reload node %s: %s"
                            .formatted(node, KintsugiException.from(cause).text()))
                    .withCause(cause)));
  }
}
