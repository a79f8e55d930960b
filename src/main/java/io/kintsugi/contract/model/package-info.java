/// Describe this package.
@NullMarked
package io.kintsugi.contract.model;

import org.jspecify.annotations.NullMarked;
