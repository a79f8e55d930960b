@NullMarked
package io.kintsugi.object.read;

import org.jspecify.annotations.NullMarked;
