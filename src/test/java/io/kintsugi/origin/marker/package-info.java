@NullMarked
package io.kintsugi.origin.marker;

import org.jspecify.annotations.NullMarked;
