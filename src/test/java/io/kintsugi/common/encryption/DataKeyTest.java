package io.kintsugi.common.encryption;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import javax.crypto.AEADBadTagException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class DataKeyTest {
  private static final KeyRing CLUSTER_KEY = KeyRing.of(ClusterKey.parse("5a".repeat(32)));
  private static final byte[] PLAINTEXT = "plaintext".getBytes(UTF_8);

  private final DataKey key = generate();

  private static DataKey generate() {
    return DataKey.generate(CLUSTER_KEY, EncryptionRequest.SSE_S3, "bucket", "key");
  }

  private static byte[] encrypt(DataKey key, int part) throws GeneralSecurityException {
    var encrypter = key.newEncrypter(part);
    var ciphertext = ByteBuffer.allocate((int) CipherLayout.storedBytes(PLAINTEXT.length));
    ciphertext.put(encrypter.getHeader());
    encrypter.encryptSegment(ByteBuffer.wrap(PLAINTEXT), true, ciphertext);
    return ciphertext.array();
  }

  private static byte[] decrypt(DataKey key, int part, byte[] ciphertext)
      throws GeneralSecurityException {
    var plaintext = ByteBuffer.allocate(PLAINTEXT.length);
    key.newDecrypter(part, ByteBuffer.wrap(ciphertext, 0, CipherLayout.HEADER_BYTES))
        .decryptSegment(
            ByteBuffer.wrap(ciphertext).position(CipherLayout.HEADER_BYTES), 0, true, plaintext);
    return plaintext.array();
  }

  @Test
  void partDecryptsOnlyWithItsNumberAndItsObjectsKey() throws Exception {
    var ciphertext = encrypt(key, 2);

    assertThat(decrypt(key, 2, ciphertext)).isEqualTo(PLAINTEXT);
    assertThatThrownBy(() -> decrypt(key, 3, ciphertext)).isInstanceOf(AEADBadTagException.class);
    assertThatThrownBy(() -> decrypt(generate(), 2, ciphertext))
        .isInstanceOf(AEADBadTagException.class);
  }

  @Test
  void repeatedPartUsesDifferentKeystream() throws Exception {
    var first = ByteBuffer.wrap(encrypt(key, 1));
    var second = ByteBuffer.wrap(encrypt(key, 1));

    assertThat(first.getLong(CipherLayout.HEADER_BYTES))
        .isNotEqualTo(second.getLong(CipherLayout.HEADER_BYTES));
  }

  @Test
  void wrappedKeyIsBoundToClusterKeyAndObjectName() {
    var headers = EncryptionMetadata.withKey(Map.of(), key.wrapped());
    var otherCluster = KeyRing.of(ClusterKey.parse("6b".repeat(32)));

    assertThat(DataKey.open(CLUSTER_KEY, null, "bucket", "key", headers)).isNotNull();
    assertThatThrownBy(() -> DataKey.open(otherCluster, null, "bucket", "key", headers))
        .hasMessageContaining("Cannot unwrap");
    assertThatThrownBy(() -> DataKey.open(CLUSTER_KEY, null, "bucket", "other", headers))
        .hasMessageContaining("Cannot unwrap");
  }

  @Test
  void keyWithAFormerNameOpensInTheRenamedBucket() {
    var customer = new CustomerKey("A".repeat(43) + "=");
    for (var request : List.of(EncryptionRequest.SSE_S3, new EncryptionRequest(customer))) {
      var wrapped = DataKey.generate(CLUSTER_KEY, request, "old.name", "key").wrapped();
      var headers = EncryptionMetadata.withKey(Map.of(), wrapped + "@old.name");

      assertThat(DataKey.open(CLUSTER_KEY, request.customerKey(), "new", "key", headers))
          .isNotNull();
    }
  }

  @Test
  void customerKeyIsRedacted() {
    var base64 = Base64.getEncoder().encodeToString(new byte[32]);

    assertThat(new EncryptionRequest(new CustomerKey(base64)).toString()).doesNotContain(base64);
  }

  /// These values are stored data and must never change.
  @Test
  void readsStoredFormat() throws Exception {
    assertDecrypts(
        null,
        "s1.fadd6ac2.KF59q7EK345ysigS4CNqj7VmSfXYNT8e3CppF8qpV980OTWjbUItrfCAjLMzs3e7h82R2JrSH9H6qRKcVC/j+nkPXphhR2Lub8yAdeWir3uV3gPm5R6aqw==",
        "KBP5DTp0MSe17gprLpFjzS4l11puyQlPlku3kn+k/2Vnx5qxsKdTK9GxDePtrPNO3m6eTkliRNu3iOVDC1UiCMo=");
    assertDecrypts(
        new CustomerKey(Base64.getEncoder().encodeToString(new byte[32])),
        "c1.KMZhL1eCGByohEhMtJZtfiXkFxPJTLacVBJMAvVOnjdd3e7Jsk6uWGiPw7jD6XJicommBf9G805FoI53pHrmtEEktMeGtZUPiHuACtRDMztI9h3ZwRelXA==",
        "KDSaF2y7N0aZvSyOOJDsjNH/mIcm4gzRhlqOsBe4H78V/rUiEdEgssVFlbXxLJENvXB9byvNF4Wyjcqr4jYxt9A=");
  }

  private static void assertDecrypts(
      @Nullable CustomerKey customerKey, String wrappedKey, String ciphertext) throws Exception {
    var headers = Map.of("x-kintsugi-data-key", wrappedKey);
    var opened =
        Objects.requireNonNull(DataKey.open(CLUSTER_KEY, customerKey, "bucket", "key", headers));
    assertThat(decrypt(opened, 7, Base64.getDecoder().decode(ciphertext))).isEqualTo(PLAINTEXT);
  }
}
