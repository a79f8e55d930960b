package io.kintsugi.cli.command;

import io.kintsugi.cli.Subcommand;
import picocli.CommandLine.Command;

/// `kintsugi import`: imports from MinIO.
@Command(
    name = "import",
    mixinStandardHelpOptions = true,
    synopsisSubcommandLabel = "COMMAND",
    subcommands = ImportIamCommand.class,
    description = "Imports from MinIO.")
public final class ImportCommand extends Subcommand {}
