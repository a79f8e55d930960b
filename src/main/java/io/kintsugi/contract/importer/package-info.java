/// Bus API of imports, and of their rows in the catalog.
@NullMarked
package io.kintsugi.contract.importer;

import org.jspecify.annotations.NullMarked;
