@NullMarked
package io.kintsugi.delta;

import org.jspecify.annotations.NullMarked;
