/// Byte streams between verticles. They add credit-based flow control, which the event bus lacks.
@NullMarked
package io.kintsugi.core.stream;

import org.jspecify.annotations.NullMarked;
