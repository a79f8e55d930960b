@NullMarked
package io.kintsugi.web.authorization;

import org.jspecify.annotations.NullMarked;
