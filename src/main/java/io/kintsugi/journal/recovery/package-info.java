/// Describe this package.
@NullMarked
package io.kintsugi.journal.recovery;

import org.jspecify.annotations.NullMarked;
