/// The event bus API of the catalog, with one contract class per subject.
@NullMarked
package io.kintsugi.contract.catalog;

import org.jspecify.annotations.NullMarked;
