package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.CliResult;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Model of the users, each with one token and one S3 key, and of which of these are revoked.
public final class ExpectedCredentials {
  private record Account(String user, JsonNode token, JsonNode key) {
    String tokenId() {
      return token.path("id").asText();
    }

    String accessKey() {
      return key.path("access_key").asText();
    }
  }

  private final List<Account> accounts = new ArrayList<>();

  /// The names of removed users, and the ids of revoked tokens and keys.
  private final Set<String> removed = new HashSet<>();

  /// Adds a user or revokes something, and describes that.
  public String change(RunningNode node, Random random) {
    var present = accounts.stream().filter(account -> !removed.contains(account.user())).toList();
    if (present.size() < 2) {
      var user = "user-" + accounts.size();
      cli(node, "users add " + user + " --permission monitoring:read");
      var token = cli(node, "tokens add --user " + user);
      var key =
          cli(node, "keys add --user " + user + " --grant " + ExpectedVersions.BUCKET + "=read");
      accounts.add(new Account(user, token, key));
      return "add " + user;
    }
    var account = present.get(random.nextInt(present.size()));
    boolean revokesKey = random.nextBoolean();
    if (removed.add(revokesKey ? account.accessKey() : account.tokenId())) {
      cli(
          node,
          revokesKey ? "keys remove " + account.accessKey() : "tokens remove " + account.tokenId());
      return "revoke the " + (revokesKey ? "key" : "token") + " of " + account.user();
    }
    cli(node, "users remove " + account.user());
    removed.addAll(List.of(account.user(), account.accessKey(), account.tokenId()));
    return "remove " + account.user();
  }

  public void assertMatches(RunningNode node) {
    var users = accounts.stream().map(Account::user).filter(user -> !removed.contains(user));
    assertThat(cli(node, "users list").findValuesAsText("name"))
        .containsExactlyInAnyOrderElementsOf(Stream.concat(Stream.of("admin"), users).toList());
    for (var account : accounts) {
      var environment =
          Map.of(
              "KINTSUGI_URL",
              node.httpUrl(),
              "KINTSUGI_TOKEN",
              account.token().path("token").asText());
      // After many failures from one address, a refusal has the second code.
      var result = CliResult.run(environment, "cluster-key");
      assertThat(Stream.of("AUTH_ERROR", "RATE_LIMIT_EXCEEDED").anyMatch(result.err()::contains))
          .as("the token of %s is refused: %s", account.user(), result)
          .isEqualTo(removed.contains(account.tokenId()));
      assertThat(listWith(node, account))
          .as("the key of %s", account.user())
          .isEqualTo(removed.contains(account.accessKey()) ? 403 : 200);
    }
  }

  private static int listWith(RunningNode node, Account account) {
    var key =
        AwsBasicCredentials.create(account.accessKey(), account.key().path("secret_key").asText());
    try (var store = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(key))) {
      return store
          .client()
          .listObjectsV2(request -> request.bucket(ExpectedVersions.BUCKET))
          .sdkHttpResponse()
          .statusCode();
    } catch (S3Exception e) {
      return e.statusCode();
    }
  }

  private static JsonNode cli(RunningNode node, String command) {
    var result =
        CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), (command + " --json").split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.json();
  }
}
