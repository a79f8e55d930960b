/// Nodes, clients and fault injectors that several packages use.
@NullMarked
package io.kintsugi.e2e.support;

import org.jspecify.annotations.NullMarked;
