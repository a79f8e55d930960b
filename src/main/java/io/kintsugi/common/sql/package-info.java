/// PostgreSQL infrastructure: connection settings, pools, migrations and the data directory lock.
@NullMarked
package io.kintsugi.common.sql;

import org.jspecify.annotations.NullMarked;
