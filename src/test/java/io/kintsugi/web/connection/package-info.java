@NullMarked
package io.kintsugi.web.connection;

import org.jspecify.annotations.NullMarked;
