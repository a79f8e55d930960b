@NullMarked
package io.kintsugi.origin.watch;

import org.jspecify.annotations.NullMarked;
