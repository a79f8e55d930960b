package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.placement.LocalMachine;
import io.kintsugi.common.placement.OriginHardware;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Finds the [hardware][OriginHardware] behind a directory or a host name. All methods block.
public final class HardwareProbe {
  private final BlockDevices devices;
  private final List<String> owners;

  /// @param owners the names of the node and its machine, within which device names are unique
  HardwareProbe(BlockDevices devices, List<String> owners) {
    this.devices = devices;
    this.owners = owners;
  }

  public static String ofDirectory(Path directory, String node) throws IOException {
    var probe =
        new HardwareProbe(
            BlockDevices.SYSTEM,
            Stream.concat(Stream.of(node), LocalMachine.findName().stream()).toList());
    var table = MountTable.entries();
    var holder = MountTable.findHolder(directory.toRealPath(), table);
    var server = holder == null ? null : OriginHardware.ofMount(holder.mount());
    return server != null
        ? server
        : OriginHardware.join(
            Stream.concat(
                probe.ofDisk(BlockDevices.nameOf(directory)),
                holder == null ? Stream.empty() : probe.ofMount(holder, table)));
  }

  Stream<String> ofMount(MountTable.Entry entry, List<MountTable.Entry> table) {
    var server = OriginHardware.ofMount(entry.mount());
    if (server != null) {
      return OriginHardware.partsOf(server).stream();
    }
    if (entry.mount().isOverlay()) {
      // The containers of a machine keep their layers in one place, which they cannot see.
      return Stream.concat(ofDisk("overlay"), ofUnknownDisks());
    }
    if (!MergerfsPools.isPool(entry)) {
      return devices.findDisks(entry).stream().flatMap(this::ofDisk);
    }
    var pool = MergerfsPools.read(entry, table);
    var others = table.stream().filter(each -> !each.device().equals(entry.device())).toList();
    return Stream.concat(
        pool.visibleBranches().stream()
            .flatMap(branch -> Stream.ofNullable(MountTable.findHolder(branch, others)))
            .flatMap(holder -> ofMount(holder, others)),
        pool.hasHiddenBranches() ? ofUnknownDisks() : Stream.empty());
  }

  private Stream<String> ofDisk(String device) {
    return owners.stream().map(owner -> OriginHardware.ofDisk(device, owner));
  }

  private Stream<String> ofUnknownDisks() {
    return owners.stream().map(OriginHardware::ofUnknownDisks);
  }

  /// Returns a part for each address of the host, or none if its name does not resolve.
  public static List<String> ofHost(String host) {
    var parts = new TreeSet<String>();
    try {
      for (var address : InetAddress.getAllByName(host)) {
        // Many machines resolve their own name to the same loopback address.
        boolean loopback = address.isLoopbackAddress() || address.isAnyLocalAddress();
        if (!loopback) {
          parts.add(OriginHardware.ofServer(NetUtil.toAddressString(address)));
        }
        if (loopback || NetworkInterface.getByInetAddress(address) != null) {
          LocalMachine.findName().map(OriginHardware::ofServerOn).ifPresent(parts::add);
        }
      }
    } catch (IOException _) {
      // The origin's health check reports a name that does not resolve.
    }
    return List.copyOf(parts);
  }
}
