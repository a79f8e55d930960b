package io.kintsugi.storage.origin.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.driver.SecretFileReader;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CredentialInlinerTest {
  private static final Map<String, String> ENVIRONMENT =
      Map.of("KEY", "from-variable", "AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", "secret");

  @TempDir private Path directory;

  private static Backend inline(
      OriginKind kind,
      Map<String, String> settings,
      Map<String, String> earlier,
      SecretFileReader files) {
    var backend =
        new Backend(OriginDefinition.of("remote", kind, settings), OriginCredentials.NONE);
    return new DriverFactory(ENVIRONMENT::get)
        .inlineCredentials(backend, new OriginCredentials(earlier), files);
  }

  private String write(String name, String text) throws Exception {
    return Files.writeString(directory.resolve(name), text).toString();
  }

  @Test
  void replacesFilesAndVariablesWithTheirValues() throws Exception {
    var settings =
        Map.of(
            "bucket",
            "b",
            "access_key_env",
            "KEY",
            "secret_key_file",
            write("secret", "from-file\n"),
            "ca_file",
            write("ca", "PEM"));
    var inlined =
        inline(OriginKind.S3, settings, Map.of("secret_key", "old"), SecretFileReader::readAny);
    assertThat(inlined.definition().settings()).containsOnlyKeys("bucket");
    assertThat(inlined.credentials().values())
        .isEqualTo(
            Map.of(
                "access_key",
                "from-variable",
                "secret_key",
                "from-file",
                "ca_certificates",
                "PEM"));
  }

  @Test
  void recordsTheStandardVariablesWithoutAnEarlierSessionToken() {
    var inlined =
        inline(
            OriginKind.S3,
            Map.of("bucket", "b"),
            Map.of("session_token", "old"),
            SecretFileReader::readAny);
    assertThat(inlined.credentials().values())
        .isEqualTo(Map.of("access_key", "id", "secret_key", "secret"));
  }

  @Test
  void fileThatMustNotBeReadKeepsItsEarlierValueOrItsSetting() throws Exception {
    var file = write("secret", "forbidden");
    var inlined =
        inline(
            OriginKind.S3,
            Map.of("access_key_file", file, "secret_key_file", file),
            Map.of("access_key", "earlier"),
            path -> {
              throw new FileSystemException(path.toString());
            });
    assertThat(inlined.definition().settings()).containsOnlyKeys("secret_key_file");
    assertThat(inlined.credentials().values()).isEqualTo(Map.of("access_key", "earlier"));
  }

  @Test
  void recordsOnlyTheHostKeysOfTheServer() throws Exception {
    var key = " ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl";
    var hosts = write("known_hosts", "# Comment\nother" + key + "\nbox" + key + "\n");
    var inlined =
        inline(
            OriginKind.SFTP,
            Map.of("host", "box", "known_hosts", hosts),
            Map.of(),
            SecretFileReader::readAny);
    assertThat(inlined.credentials().values()).isEqualTo(Map.of("host_keys", "box" + key));
  }
}
