package io.kintsugi.tool.cli.command.pool;

import io.kintsugi.contract.origin.OriginKind;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.IModelTransformer;
import picocli.CommandLine.Model.CommandSpec;

/// Appends the fields of each [OriginKind] to the help of `origins add` and `origins set`.
final class OriginFieldsHelp implements IModelTransformer {
  private static final String COMMON_FIELDS =
      """

      Fields of every kind:
        role             shards (default; needs an empty location), or files to
                         serve existing files in a tree; cannot be changed later
        node             with add: the node that has the disk; default: the node asked
        domain           shared by origins that can fail together
        priority         lower is preferred; default 100
        remote           true if slow or metered; default: true for s3 and sftp
        encrypt_at_rest  true or false; default: true except for local; cannot be
                         changed later
        bandwidth_limit  bytes per second for scans and repairs, such as 5MB
        monthly_requests, monthly_download        their budget; 0 for no limit,
                                                  -1 for the default
        capacity, reserve_bytes, size_threshold   sizes, such as 500GB
        enabled, read_enabled, write_enabled      true or false
        cost_per_gb, weight                       used by placement strategies
        watch            true, or a polling interval such as 60s

      Pass a credential with --credential-file NAME=FILE, or let the node read it
      with the field NAME_file (a file in origin_access.credential_dirs) or NAME_env
      (a variable that starts with KINTSUGI_ORIGIN_). A key_file must also be in
      origin_access.credential_dirs.
      """;

  @Override
  public CommandSpec transform(CommandSpec command) {
    var lines = new ArrayList<>(List.of("", "Fields by kind:"));
    for (var kind : OriginKind.values()) {
      lines.add("  " + kind);
      addNames(lines, "required", kind.requiredSettings());
      addNames(lines, "optional", kind.optionalSettings());
      addNames(lines, "credentials", kind.storableCredentialNames());
    }
    COMMON_FIELDS.lines().forEach(lines::add);
    command.usageMessage().footer(lines.toArray(String[]::new));
    return command;
  }

  private static void addNames(List<String> lines, String label, List<String> names) {
    if (!names.isEmpty()) {
      lines.add("    %-12s %s".formatted(label, String.join(" ", names)));
    }
  }
}
