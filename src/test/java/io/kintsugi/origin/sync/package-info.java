@NullMarked
package io.kintsugi.origin.sync;

import org.jspecify.annotations.NullMarked;
