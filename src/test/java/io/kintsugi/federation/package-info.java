@NullMarked
package io.kintsugi.federation;

import org.jspecify.annotations.NullMarked;
