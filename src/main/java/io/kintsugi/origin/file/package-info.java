/// Describe this package.
@NullMarked
package io.kintsugi.origin.file;

import org.jspecify.annotations.NullMarked;
