/// Describe this package.
@NullMarked
package io.kintsugi.rest.support;

import org.jspecify.annotations.NullMarked;
