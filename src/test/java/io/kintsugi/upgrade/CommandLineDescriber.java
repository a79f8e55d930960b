package io.kintsugi.upgrade;

import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.tool.cli.KintsugiCli;
import io.kintsugi.tool.cli.command.CommandContext;
import java.lang.invoke.MethodType;
import java.util.Locale;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.ScopeType;

/// Describes the commands, options and arguments that the parsers accept, and the exit codes.
final class CommandLineDescriber {
  private final InterfaceDescription description = new InterfaceDescription();

  private CommandLineDescriber() {}

  static InterfaceDescription describe() throws IllegalAccessException {
    var describer = new CommandLineDescriber();
    describer.addCommand("kintsugi", KintsugiCli.allCommands());
    for (var name : NodeCommands.descriptions().keySet()) {
      describer.addCommand("kintsugi " + name, NodeCommands.parser(name));
    }
    for (var field : CommandContext.class.getFields()) {
      if (field.getName().startsWith("EXIT_")) {
        describer.description.add("exit code " + field.getInt(null), field.getName());
      }
    }
    return describer.description;
  }

  private void addCommand(String subject, CommandLine command) {
    var spec = command.getCommandSpec();
    description.add(subject);
    for (var option : spec.options()) {
      if (option.required()) {
        description.add(subject, "!requires:" + option.longestName());
      }
      if (!option.inherited() && !option.usageHelp()) {
        Stream.of(option.names()).forEach(name -> addArgument(subject + " " + name, option));
      }
    }
    int position = 0;
    for (var parameter : spec.positionalParameters()) {
      var name = "argument " + ++position;
      if (parameter.arity().min() > 0) {
        description.add(subject, "!requires:" + name);
      }
      addArgument(subject + " " + name, parameter);
    }
    command.getSubcommands().forEach((name, child) -> addCommand(subject + " " + name, child));
  }

  private void addArgument(String subject, ArgSpec argument) {
    description.add(subject);
    if (argument.isOption() && argument.arity().min() == 0) {
      description.add(subject, "flag");
    }
    if (argument.arity().max() > 0) {
      description.add(subject, "takes-value");
      var types = argument.auxiliaryTypes();
      var type = MethodType.methodType(types[types.length - 1]).wrap().returnType();
      if (type.isEnum()) {
        description.add(subject, "!enum");
        for (var value : type.getEnumConstants()) {
          description.add(subject, "value:" + value.toString().toLowerCase(Locale.ROOT));
        }
      } else if (type == Boolean.class || Number.class.isAssignableFrom(type)) {
        description.add(subject, "!" + type.getSimpleName());
      }
    }
    if (argument.isMultiValue()) {
      description.add(subject, "repeatable");
    }
    if (argument.scopeType() == ScopeType.INHERIT) {
      description.add(subject, "inherited");
    }
  }
}
