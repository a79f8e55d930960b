@NullMarked
package io.kintsugi.origin.io;

import org.jspecify.annotations.NullMarked;
