package io.kintsugi.storage.driver.smb;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.hierynomus.security.Cipher.CryptMode;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import javax.crypto.spec.GCMParameterSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the responses that a proxy in front of Samba cannot produce.
class SmbResponseValidatorTest {
  private final SmbResponseValidator validator = new SmbResponseValidator();
  private final byte[] bytes = new byte[256];

  private ByteBuffer prepareResponse(int command) {
    return ByteBuffer.wrap(bytes)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putInt(0, 0x424D53FE)
        .putShort(12, (short) command);
  }

  private byte[] crypt(String algorithm, CryptMode mode, byte[] input) throws Exception {
    var cipher = new SmbSecurityProvider(validator).getAEADBlockCipher(algorithm);
    cipher.init(mode, new byte[16], new GCMParameterSpec(128, new byte[12]));
    var output = new ByteArrayOutputStream();
    var first = cipher.update(input, 0, input.length - 16);
    if (first != null) {
      output.writeBytes(first);
    }
    output.writeBytes(cipher.doFinal(input, input.length - 16, 16));
    return output.toByteArray();
  }

  @ParameterizedTest
  @ValueSource(strings = {"AES/GCM/NoPadding", "AES/CCM/NoPadding"})
  void rejectsHugeLengthInsideEncryptedMessage(String algorithm) throws Exception {
    prepareResponse(8).putInt(68, Integer.MAX_VALUE);
    var encrypted = crypt(algorithm, CryptMode.ENCRYPT, bytes);
    assertThatThrownBy(() -> crypt(algorithm, CryptMode.DECRYPT, encrypted))
        .hasMessageContaining("exceeds");
  }

  @Test
  void rejectsDirectoryEntryThatPointsBackwards() {
    prepareResponse(14)
        .putShort(66, (short) 72)
        .putInt(68, 184)
        .putInt(72, 104)
        .putInt(72 + 104, -104);
    assertThatThrownBy(() -> validator.checkReceived(bytes)).hasMessageContaining("exceeds");
  }

  @Test
  void rejectsResultOfQueryThatIsNotPending() {
    prepareResponse(16);
    assertThatThrownBy(() -> validator.checkReceived(bytes)).hasMessageContaining("not requested");
  }

  @Test
  void rejectsEndlessLogin() {
    prepareResponse(1);
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 100; i++) {
                validator.checkReceived(bytes);
              }
            })
        .hasMessageContaining("login");
  }
}
