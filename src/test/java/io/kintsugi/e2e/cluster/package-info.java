/// Several nodes, and their replicated database.
@NullMarked
package io.kintsugi.e2e.cluster;

import org.jspecify.annotations.NullMarked;
