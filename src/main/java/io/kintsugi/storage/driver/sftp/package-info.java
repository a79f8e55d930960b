/// The SFTP driver, built on Apache MINA SSHD with pooled connections and pipelined I/O.
@NullMarked
package io.kintsugi.storage.driver.sftp;

import org.jspecify.annotations.NullMarked;
