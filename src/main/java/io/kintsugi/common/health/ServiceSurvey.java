package io.kintsugi.common.health;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.stream.Stream;

/// Asks this node and every reachable peer for the state of its verticles. It depends only on the
/// `member` verticles, so it works while the database, `metrics` or `alert` is down.
public final class ServiceSurvey {
  private static final long TIMEOUT_MILLIS = 2_000;

  private ServiceSurvey() {}

  /// Never fails. A node that does not answer appears with a problem of its `member` service.
  public static Future<List<ServiceState>> listAll(RuntimeEnvironment env) {
    var responses = reachableNodes(env).map(node -> listOnNode(env, node)).toList();
    return Future.all(responses)
        .map(_ -> responses.stream().flatMap(response -> response.result().stream()).toList());
  }

  /// Like [#listAll], but returns only the services that have a problem.
  public static Future<List<ServiceState>> listFailed(RuntimeEnvironment env) {
    return listAll(env)
        .map(all -> all.stream().filter(service -> service.problem() != null).toList());
  }

  /// Returns the nodes that answer. Never fails.
  public static Future<List<NodeInfo>> listNodes(RuntimeEnvironment env) {
    var responses = reachableNodes(env).map(node -> getNode(env, node)).toList();
    return Future.join(responses)
        .transform(_ ->
            Future.succeededFuture(
                responses.stream().filter(Future::succeeded).map(Future::result).toList()));
  }

  private static Stream<String> reachableNodes(RuntimeEnvironment env) {
    return Stream.concat(Stream.of(env.node()), env.bus().reachablePeers().stream());
  }

  private static Future<NodeInfo> getNode(RuntimeEnvironment env, String node) {
    var method =
        node.equals(env.node()) ? MemberContract.GET_NODE : MemberContract.GET_NODE.onNode(node);
    return env.bus().request(method, new GetNode(), TIMEOUT_MILLIS);
  }

  private static Future<List<ServiceState>> listOnNode(RuntimeEnvironment env, String node) {
    return getNode(env, node)
        .map(info ->
            info.verticles().stream()
                .map(verticle -> new ServiceState(node, verticle.name(), verticle.problem()))
                .toList())
        .otherwise(List.of(new ServiceState(node, "member", "not responding")));
  }
}
