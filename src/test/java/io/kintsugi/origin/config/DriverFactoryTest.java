package io.kintsugi.origin.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests credential resolution and overlap detection (B9, B11).
class DriverFactoryTest {
  private static final Map<String, String> ENVIRONMENT =
      Map.of("AWS_ACCESS_KEY_ID", "a", "AWS_SECRET_ACCESS_KEY", "s", "MY_KEY", "mine");

  private static Map<String, String> credentials(
      Map<String, String> more, OriginCredentials given) {
    var told = new HashMap<String, String>();
    var settings = new HashMap<>(Map.of("bucket", "b"));
    settings.putAll(more);
    var kinds =
        new DriverFactory(ENVIRONMENT::get)
            .with(
                OriginKind.S3,
                (_, secrets) -> {
                  told.putAll(secrets.values());
                  throw new IllegalArgumentException("seen");
                });
    assertThatThrownBy(() -> kinds.open(OriginDefinition.of("backup", "s3", settings), given))
        .isInstanceOf(KintsugiException.class)
        .hasMessageContaining("seen");
    return told;
  }

  @Test
  @DisplayName(
      "B11: an S3 origin without credentials uses the AWS environment variables")
  void bucketsHaveTheUsualVariables() {
    assertThat(credentials(Map.of(), OriginCredentials.NONE))
        .isEqualTo(Map.of("access_key", "a", "secret_key", "s"));
  }

  @Test
  void whatIsSaidIsNeverMixedWithThem() {
    assertThat(credentials(Map.of("access_key_env", "MY_KEY"), OriginCredentials.NONE))
        .isEqualTo(Map.of("access_key", "mine"));
    var given = Map.of("access_key", "x", "secret_key", "y");
    assertThat(credentials(Map.of(), new OriginCredentials(given))).isEqualTo(given);
  }

  private static boolean collide(String kind, Map<String, String> one, Map<String, String> other) {
    var a = OriginDefinition.of("a", kind, one);
    var b = OriginDefinition.of("b", kind, other);
    assertThat(DriverFactory.collide(a, b)).isEqualTo(DriverFactory.collide(b, a));
    return DriverFactory.collide(a, b);
  }

  @Test
  @DisplayName(
      "B2: nested local, SFTP and S3 locations overlap")
  void whatLiesWithinAnotherIsInOnePlace() {
    assertThat(collide("local", Map.of("path", "/a"), Map.of("path", "/a/b"))).isTrue();
    assertThat(collide("local", Map.of("path", "/a"), Map.of("path", "/ab"))).isFalse();
    var box = Map.of("host", "h", "user", "u");
    assertThat(collide("sftp", with(box, "path", "/srv"), with(box, "path", "/srv/x"))).isTrue();
    assertThat(collide("sftp", with(box, "path", "/srv"), with(box, "path", "/home"))).isFalse();
    var bucket = Map.of("bucket", "b", "endpoint", "http://s");
    assertThat(collide("s3", bucket, with(bucket, "prefix", "x"))).isTrue();
    assertThat(collide("s3", with(bucket, "prefix", "x"), with(bucket, "prefix", "y"))).isFalse();
    assertThat(collide("s3", bucket, with(bucket, "endpoint", "http://t"))).isFalse();
  }

  private static Map<String, String> with(Map<String, String> all, String name, String value) {
    var more = new HashMap<>(all);
    more.put(name, value);
    return more;
  }
}
