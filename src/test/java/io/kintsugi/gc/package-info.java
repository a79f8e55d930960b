@NullMarked
package io.kintsugi.gc;

import org.jspecify.annotations.NullMarked;
