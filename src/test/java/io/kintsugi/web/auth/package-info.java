@NullMarked
package io.kintsugi.web.auth;

import org.jspecify.annotations.NullMarked;
