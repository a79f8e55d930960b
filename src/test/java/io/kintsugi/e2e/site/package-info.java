/// Replication to a second site.
@NullMarked
package io.kintsugi.e2e.site;

import org.jspecify.annotations.NullMarked;
