@NullMarked
package io.kintsugi.driver.smb;

import org.jspecify.annotations.NullMarked;
