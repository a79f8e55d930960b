@NullMarked
package io.kintsugi.object.support;

import org.jspecify.annotations.NullMarked;
