/// The SMB 3 driver, built on SMBJ with pooled connections and pipelined I/O.
@NullMarked
package io.kintsugi.storage.driver.smb;

import org.jspecify.annotations.NullMarked;
