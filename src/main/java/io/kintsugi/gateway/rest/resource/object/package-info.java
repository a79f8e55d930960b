/// REST operations that read, write, share and delete objects, files and blocks.
@NullMarked
package io.kintsugi.gateway.rest.resource.object;

import org.jspecify.annotations.NullMarked;
