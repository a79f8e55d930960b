/// Describe this package.
@NullMarked
package io.kintsugi.journal.write;

import org.jspecify.annotations.NullMarked;
