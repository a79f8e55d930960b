@NullMarked
package io.kintsugi.origin.runtime;

import org.jspecify.annotations.NullMarked;
