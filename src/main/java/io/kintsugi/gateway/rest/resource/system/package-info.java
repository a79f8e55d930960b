/// REST operations for the node, the cluster, the catalog and backups.
@NullMarked
package io.kintsugi.gateway.rest.resource.system;

import org.jspecify.annotations.NullMarked;
