@NullMarked
package io.kintsugi.object.write;

import org.jspecify.annotations.NullMarked;
