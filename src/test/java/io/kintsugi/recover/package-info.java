@NullMarked
package io.kintsugi.recover;

import org.jspecify.annotations.NullMarked;
