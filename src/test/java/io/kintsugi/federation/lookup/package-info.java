@NullMarked
package io.kintsugi.federation.lookup;

import org.jspecify.annotations.NullMarked;
