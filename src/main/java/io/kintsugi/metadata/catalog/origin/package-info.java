/// Origin state in the catalog: lifecycle, definitions, outages, drains and health overrides.
@NullMarked
package io.kintsugi.metadata.catalog.origin;

import org.jspecify.annotations.NullMarked;
