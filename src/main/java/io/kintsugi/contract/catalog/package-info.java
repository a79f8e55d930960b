/// Describe this package.
@NullMarked
package io.kintsugi.contract.catalog;

import org.jspecify.annotations.NullMarked;
