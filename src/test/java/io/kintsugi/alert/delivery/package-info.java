@NullMarked
package io.kintsugi.alert.delivery;

import org.jspecify.annotations.NullMarked;
