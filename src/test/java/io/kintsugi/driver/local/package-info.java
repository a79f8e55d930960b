@NullMarked
package io.kintsugi.driver.local;

import org.jspecify.annotations.NullMarked;
