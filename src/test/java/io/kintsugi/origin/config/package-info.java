@NullMarked
package io.kintsugi.origin.config;

import org.jspecify.annotations.NullMarked;
