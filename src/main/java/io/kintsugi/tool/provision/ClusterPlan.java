package io.kintsugi.tool.provision;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.config.ClusterOptions;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.common.config.StartupException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The validated arguments of `cluster init`. They are stored, so that a later run keeps the
/// options that it does not repeat. Their characters are limited to those that no template needs to
/// escape.
///
/// @param disks the disks of a machine that is added without naming its own
/// @param tlsNames further names for the certificates that clients see
public record ClusterPlan(List<Machine> machines, List<String> disks, List<String> tlsNames) {
  /// One machine.
  ///
  /// @param address an IP address; the services use no host names, so they do not depend on DNS
  /// @param hostName the name from which the address was resolved, if any
  public record Machine(
      String name, String address, @Nullable String hostName, List<String> disks) {
    boolean usesIpv6() {
      return address.contains(":");
    }

    /// Returns the address as it is written before a port.
    String host() {
      return usesIpv6() ? "[" + address + "]" : address;
    }
  }

  static final ClusterPlan NONE =
      new ClusterPlan(List.of(), List.of("/mnt/a", "/mnt/b", "/mnt/c", "/mnt/d"), List.of());

  private static final int MIN_MACHINES = 3;

  /// Every machine is a member of etcd and a copy of the database.
  private static final int MAX_MACHINES = 9;

  /// The last label has a letter, so that a mistyped IPv4 address is not taken for a name.
  private static final Pattern HOST_NAME =
      Pattern.compile("(?i)([a-z0-9][a-z0-9-]*\\.)*(?=[0-9-]*[a-z])[a-z0-9][a-z0-9-]*");

  private static final Pattern IP_ADDRESS =
      Pattern.compile(
          "((0|[1-9][0-9]*)\\.){3}(0|[1-9][0-9]*)|\\[?[\\p{XDigit}.]*:[\\p{XDigit}:.]+]?");
  private static final Pattern DISK = Pattern.compile("(/\\w[\\w.+-]*)+/?");
  private static final Pattern RESERVED_DIRECTORY =
      Pattern.compile("/(var|var/lib|var/lib/kintsugi(-etcd|-postgres)?(/.*)?)");

  /// Throws [StartupException] with the first problem.
  ///
  /// @param tlsNames null to keep those of `previous`
  public static ClusterPlan parse(
      List<String> machineArguments,
      List<String> diskArguments,
      @Nullable List<String> tlsNames,
      ClusterPlan previous) {
    var defaultDisks = previous.disks;
    var disksByMachine = new HashMap<String, List<String>>();
    previous.machines.forEach(machine -> disksByMachine.put(machine.name, machine.disks));
    var named = new HashMap<String, List<String>>();
    for (var argument : diskArguments) {
      int separator = argument.indexOf('=');
      var disks = parseDisks(argument.substring(separator + 1));
      if (separator < 0) {
        defaultDisks = disks;
        disksByMachine.clear();
      } else {
        named.put(argument.substring(0, separator), disks);
      }
    }
    disksByMachine.putAll(named);

    var machines = new ArrayList<Machine>();
    for (var argument : machineArguments) {
      var machine = parseMachine(argument, disksByMachine, defaultDisks);
      named.remove(machine.name);
      machines.add(machine);
    }
    if (!named.isEmpty()) {
      throw new StartupException("--disks names machines that are not listed: " + named.keySet());
    }
    validate(machines, previous);
    var names = requireNonNullElse(tlsNames, previous.tlsNames);
    return new ClusterPlan(
        machines, defaultDisks, names.stream().map(ClusterPlan::parseTlsName).toList());
  }

  private static Machine parseMachine(
      String argument, Map<String, List<String>> disksByMachine, List<String> defaultDisks) {
    var parts = argument.split("=", 2);
    if (parts.length != 2) {
      throw new StartupException(
          "A machine must be given as NAME=ADDRESS, such as n1=10.0.0.1, not '" + argument + "'");
    }
    var name = parts[0];
    ClusterOptions.requireValidNodeName(name);
    if (name.equals(ClusterDirectory.SECRETS)) {
      throw new StartupException("A machine cannot be named '" + name + "'");
    }
    var literal = parseAddress(parts[1]);
    var address = literal == null ? resolve(name, parts[1]) : literal;
    if (!ClusterOptions.isPrivate(address)) {
      throw new StartupException(
          "The address of %s must be on a private network, not %s"
              .formatted(name, address.getHostAddress()));
    }
    return new Machine(
        name,
        address.getHostAddress(),
        literal == null ? parts[1] : null,
        disksByMachine.getOrDefault(name, defaultDisks));
  }

  private static @Nullable InetAddress parseAddress(String text) {
    try {
      // The JDK would also accept abbreviations such as 10.1.
      return IP_ADDRESS.matcher(text).matches() ? InetAddress.ofLiteral(text) : null;
    } catch (IllegalArgumentException _) {
      return null;
    }
  }

  private static InetAddress resolve(String name, String host) {
    if (!HOST_NAME.matcher(host).matches()) {
      throw new StartupException(
          "The address of %s must be an IP address or a host name, without a port, not '%s'"
              .formatted(name, host));
    }
    try {
      var addresses = List.of(InetAddress.getAllByName(host));
      return addresses.stream()
          .filter(ClusterOptions::isPrivate)
          .findFirst()
          .orElse(addresses.getFirst());
    } catch (UnknownHostException e) {
      throw new StartupException(
          "Cannot resolve %s. Give the IP address of %s, and the name with --tls-names."
              .formatted(host, name),
          e);
    }
  }

  private static String parseTlsName(String text) {
    var address = parseAddress(text);
    if (address == null && !HOST_NAME.matcher(text.replaceFirst("^\\*\\.", "")).matches()) {
      throw new StartupException(
          "--tls-names must list host names or IP addresses, not '" + text + "'");
    }
    return address == null ? text : address.getHostAddress();
  }

  private static List<String> parseDisks(String text) {
    var disks = new ArrayList<Path>();
    for (var disk : text.split(",", -1)) {
      if (!DISK.matcher(disk).matches()) {
        throw new StartupException(
            "--disks must list absolute paths of letters, digits and ._+-, not '" + disk + "'");
      }
      var path = Path.of(disk);
      if (RESERVED_DIRECTORY.matcher(path.toString()).matches()) {
        throw new StartupException("The disk " + path + " overlaps the data of the services");
      }
      for (var other : disks) {
        if (path.startsWith(other) || other.startsWith(path)) {
          throw new StartupException("The disks " + other + " and " + path + " overlap");
        }
      }
      disks.add(path);
    }
    requireDistinct(disks, ServeOptions::originId, "Two disks would get the origin id ");
    return disks.stream().map(Path::toString).toList();
  }

  private static void validate(List<Machine> machines, ClusterPlan previous) {
    requireDistinct(machines, Machine::name, "Two machines have the name ");
    requireDistinct(machines, Machine::address, "Two machines have the address ");
    if (machines.size() < MIN_MACHINES) {
      throw new StartupException(
          "A cluster needs at least three machines to survive the loss of one. List all of them,"
              + " also when you add or replace one.");
    }
    if (machines.size() > MAX_MACHINES) {
      throw new StartupException(
          "At most nine machines can run the database. Start further nodes by hand.");
    }
    if (machines.stream().map(Machine::usesIpv6).distinct().count() > 1) {
      throw new StartupException("The machines must all use IPv4, or all use IPv6");
    }
    var loopback =
        machines.stream()
            .filter(machine -> InetAddress.ofLiteral(machine.address).isLoopbackAddress())
            .toList();
    if (!loopback.isEmpty() && loopback.size() < machines.size()) {
      throw new StartupException(
          "The other machines cannot reach %s at %s. Give its address on their network."
              .formatted(loopback.getFirst().name, loopback.getFirst().address));
    }
    var known = previous.machines.stream().map(Machine::address).toList();
    if (!known.isEmpty() && machines.stream().map(Machine::address).noneMatch(known::contains)) {
      throw new StartupException(
          "The output directory holds the secrets of the cluster at %s. Choose another --output for a new cluster."
              .formatted(String.join(", ", known)));
    }
  }

  private static <T> void requireDistinct(List<T> items, Function<T, String> key, String message) {
    var seen = new HashSet<String>();
    for (var item : items) {
      if (!seen.add(key.apply(item))) {
        throw new StartupException(message + key.apply(item));
      }
    }
  }
}
