package io.kintsugi.storage.origin.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.SecretFileReader;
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
    var received = new HashMap<String, String>();
    var settings = new HashMap<>(Map.of("bucket", "b"));
    settings.putAll(more);
    var driverFactory =
        new DriverFactory(ENVIRONMENT::get)
            .register(
                OriginKind.S3,
                (_, credentials) -> {
                  received.putAll(credentials.values());
                  throw new IllegalArgumentException("seen");
                });
    assertThatThrownBy(() ->
            driverFactory.open(
                OriginDefinition.of("backup", OriginKind.S3, settings),
                given,
                SecretFileReader::readAny))
        .isInstanceOf(KintsugiException.class)
        .hasMessageContaining("seen");
    return received;
  }

  @Test
  @DisplayName("B11: an S3 origin without credentials uses the AWS environment variables")
  void s3FallsBackToAwsVariables() {
    assertThat(credentials(Map.of(), OriginCredentials.NONE))
        .isEqualTo(Map.of("access_key", "a", "secret_key", "s"));
  }

  @Test
  void explicitCredentialsAreNotMixedWithAwsVariables() {
    assertThat(credentials(Map.of("access_key_env", "MY_KEY"), OriginCredentials.NONE))
        .isEqualTo(Map.of("access_key", "mine"));
    var given = Map.of("access_key", "x", "secret_key", "y");
    assertThat(credentials(Map.of(), new OriginCredentials(given))).isEqualTo(given);
  }

  private static boolean overlaps(
      OriginKind kind, Map<String, String> first, Map<String, String> second) {
    var a = OriginDefinition.of("a", kind, first);
    var b = OriginDefinition.of("b", kind, second);
    assertThat(DriverFactory.overlaps(a, b)).isEqualTo(DriverFactory.overlaps(b, a));
    return DriverFactory.overlaps(a, b);
  }

  @Test
  @DisplayName("B2: nested local, SFTP and S3 locations overlap")
  void nestedLocationsOverlap() {
    assertThat(overlaps(OriginKind.LOCAL, Map.of("path", "/a"), Map.of("path", "/a/b"))).isTrue();
    assertThat(overlaps(OriginKind.LOCAL, Map.of("path", "/a"), Map.of("path", "/ab"))).isFalse();
    var server = Map.of("host", "h", "user", "u");
    assertThat(
            overlaps(OriginKind.SFTP, with(server, "path", "/srv"), with(server, "path", "/srv/x")))
        .isTrue();
    assertThat(
            overlaps(OriginKind.SFTP, with(server, "path", "/srv"), with(server, "path", "/home")))
        .isFalse();
    var bucket = Map.of("bucket", "b", "endpoint", "http://s");
    assertThat(overlaps(OriginKind.S3, bucket, with(bucket, "prefix", "x"))).isTrue();
    assertThat(overlaps(OriginKind.S3, with(bucket, "prefix", "x"), with(bucket, "prefix", "y")))
        .isFalse();
    assertThat(overlaps(OriginKind.S3, bucket, with(bucket, "endpoint", "http://t"))).isFalse();
  }

  @Test
  void remoteLocationsOverlapInEverySpelling() {
    var sftp = Map.of("host", "box", "user", "u", "path", "/srv/a");
    var otherSftp = Map.of("host", "BOX.", "port", "22", "user", "u", "path", "/srv//b/../a/./x");
    assertThat(overlaps(OriginKind.SFTP, sftp, otherSftp)).isTrue();
    assertThat(overlaps(OriginKind.SFTP, sftp, with(sftp, "port", "2222"))).isFalse();
    var smb = Map.of("host", "nas", "user", "u", "share", "data", "path", "a");
    var otherSmb =
        Map.of("host", "nas", "port", "445", "user", "v", "share", "DATA", "path", "/A/b");
    assertThat(overlaps(OriginKind.SMB, smb, otherSmb)).isTrue();
    var s3 = Map.of("bucket", "b", "endpoint", "https://s");
    assertThat(overlaps(OriginKind.S3, s3, with(s3, "endpoint", "HTTPS://S:443/"))).isTrue();
    var aws = with(s3, "endpoint", "https://s3.eu-west-1.amazonaws.com");
    assertThat(overlaps(OriginKind.S3, Map.of("bucket", "b"), aws)).isTrue();
  }

  private static Map<String, String> with(Map<String, String> all, String name, String value) {
    var more = new HashMap<>(all);
    more.put(name, value);
    return more;
  }
}
