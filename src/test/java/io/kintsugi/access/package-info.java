@NullMarked
package io.kintsugi.access;

import org.jspecify.annotations.NullMarked;
