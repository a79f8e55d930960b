@NullMarked
package io.kintsugi.core;

import org.jspecify.annotations.NullMarked;
