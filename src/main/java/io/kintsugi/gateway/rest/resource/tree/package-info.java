/// REST operations that define and maintain trees.
@NullMarked
package io.kintsugi.gateway.rest.resource.tree;

import org.jspecify.annotations.NullMarked;
