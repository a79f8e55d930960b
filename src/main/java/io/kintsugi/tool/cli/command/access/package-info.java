/// Commands for users, groups, credentials, access policies and the audit log.
@NullMarked
package io.kintsugi.tool.cli.command.access;

import org.jspecify.annotations.NullMarked;
