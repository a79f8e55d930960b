@NullMarked
package io.kintsugi.driver.sftp;

import org.jspecify.annotations.NullMarked;
