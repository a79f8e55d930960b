@NullMarked
package io.kintsugi.authorization;

import org.jspecify.annotations.NullMarked;
