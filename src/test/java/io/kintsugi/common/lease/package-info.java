@NullMarked
package io.kintsugi.common.lease;

import org.jspecify.annotations.NullMarked;
