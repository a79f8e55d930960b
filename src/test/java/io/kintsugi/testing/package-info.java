@NullMarked
package io.kintsugi.testing;

import org.jspecify.annotations.NullMarked;
