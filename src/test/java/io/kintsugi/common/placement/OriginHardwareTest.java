package io.kintsugi.common.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable.Mount;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.util.HashMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OriginHardwareTest {
  @ParameterizedTest
  @CsvSource({
    "SFTP, host=NAS.lan. port=2222 user=a, server nas.lan",
    "SMB, host=nas.lan share=s, server nas.lan",
    "SFTP, host=127.0.0.1, server localhost",
    "S3, bucket=b prefix=p, bucket b at AWS",
    "S3, bucket=b endpoint=https://s3.eu-west-1.amazonaws.com/, bucket b at AWS",
    "S3, bucket=b endpoint=https://Store:443/, server store",
    "S3, bucket=b endpoint=http://store:8080, server store",
    "S3, bucket=other endpoint=http://[::1]:9000, server localhost",
    "LOCAL, path=/a,"
  })
  void namesTheServerOrBucket(OriginKind kind, String pairs, @Nullable String expected) {
    var settings = new HashMap<String, String>();
    for (var pair : pairs.split(" ", -1)) {
      settings.put(pair.substring(0, pair.indexOf('=')), pair.substring(pair.indexOf('=') + 1));
    }
    assertThat(OriginHardware.ofRemote(OriginDefinition.of("o", kind, settings)))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "nfs4, NAS:/export/a, server nas",
    "nfs, [fd00::1]:/export, server fd00::1",
    "cifs, //nas/share, server nas",
    "fuse.sshfs, ann@nas:data, server nas",
    "fuse.mergerfs, a:b,",
    "tmpfs, none,"
  })
  void namesTheServerOfAMount(String type, String source, @Nullable String expected) {
    assertThat(OriginHardware.ofMount(new Mount(type, source, "/", ""))).isEqualTo(expected);
  }

  @Test
  void mountNamesTheAddressThatItUses() {
    var mount = new Mount("nfs4", "nas:/a", "/", "rw,clientaddr=10.0.0.9,addr=10.0.0.1");
    assertThat(OriginHardware.ofMount(mount)).isEqualTo("server nas, server 10.0.0.1");
  }
}
