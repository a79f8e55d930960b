/// The `kintsugi` command-line client. It talks to a node only through the REST and S3 APIs.
@NullMarked
package io.kintsugi.tool.cli;

import org.jspecify.annotations.NullMarked;
