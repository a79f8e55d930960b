@NullMarked
package io.kintsugi.alert;

import org.jspecify.annotations.NullMarked;
