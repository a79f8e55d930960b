/// Describe this package.
@NullMarked
package io.kintsugi.contract.origin;

import org.jspecify.annotations.NullMarked;
