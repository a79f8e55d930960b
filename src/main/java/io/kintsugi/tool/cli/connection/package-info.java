/// Decides which node the command line talks to, and with which token and trusted certificates.
@NullMarked
package io.kintsugi.tool.cli.connection;

import org.jspecify.annotations.NullMarked;
