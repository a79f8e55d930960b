package io.kintsugi.gateway.rest.resource.access;

import io.kintsugi.contract.access.LdapContract;
import io.kintsugi.contract.access.LdapContract.LdapTestReport;
import io.kintsugi.contract.access.LdapContract.TestLdap;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// The REST endpoint that tests the LDAP settings. It takes no settings from its caller, so the
/// service account's password cannot be sent to another server.
public record LdapResource(MessageBus bus) {
  public List<RestRoute> routes() {
    return List.of(RestRoute.post("/api/v1/ldap/test", this::test));
  }

  private Future<RestResponse> test(RestRequest request) {
    var test = request.body(body -> new TestLdap(body.text("user"), body.text("password")));
    return bus.request(LdapContract.TEST_LDAP, test)
        .map(report -> RestResponse.data(toJson(report)));
  }

  private static JsonObject toJson(LdapTestReport report) {
    var steps = new JsonArray();
    for (var result : report.steps()) {
      steps.add(
          JsonObject.of(
              "step", result.step().label(), "passed", result.passed(), "detail", result.detail()));
    }
    return JsonObject.of(
        "node", report.node(), "passed", report.steps().getLast().passed(), "steps", steps);
  }
}
