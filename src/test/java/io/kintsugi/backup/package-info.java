@NullMarked
package io.kintsugi.backup;

import org.jspecify.annotations.NullMarked;
