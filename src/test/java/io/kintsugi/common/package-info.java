@NullMarked
package io.kintsugi.common;

import org.jspecify.annotations.NullMarked;
