/// Describe this package.
@NullMarked
package io.kintsugi.config;

import org.jspecify.annotations.NullMarked;
