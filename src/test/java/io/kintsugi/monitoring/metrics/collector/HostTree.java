package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/// Builds the sysfs, procfs and configuration files of a host with SCST, tape hardware and mhVTL.
public record HostTree(Path root) {
  public static final String TARGET = "sys/kernel/scst_tgt/targets/iscsi/iqn.2026-01.lan.nas:one/";

  private static final String PHYSICAL = "sys/devices/pci0000:00/host0/0:0:";
  private static final String VIRTUAL = "sys/devices/mhvtl/adapter0/host9/9:0:";

  public Path write(String name, String content) throws IOException {
    var file = root.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, content);
  }

  /// Two targets, one of them enabled, with three LUNs, two initiators and two sessions.
  public HostTree withScst() throws IOException {
    var targets = "sys/kernel/scst_tgt/targets/";
    write(targets + "iscsi/enabled", "1\n");
    write(targets + "copy_manager/copy_manager_tgt/luns/0/read_only", "0\n");
    write(targets + "iscsi/iqn.2026-01.lan.nas:two/enabled", "0\n[key]\n");
    write(TARGET + "enabled", "1\n");
    write(TARGET + "luns/mgmt", "");
    write(TARGET + "luns/0/read_only", "0\n");
    write(TARGET + "ini_groups/mgmt", "");
    write(TARGET + "ini_groups/hosts/luns/0/read_only", "0\n");
    write(TARGET + "ini_groups/hosts/luns/1/read_only", "0\n");
    write(TARGET + "ini_groups/hosts/initiators/mgmt", "");
    write(TARGET + "ini_groups/hosts/initiators/iqn.a", "iqn.a\n");
    write(TARGET + "ini_groups/hosts/initiators/iqn.b", "iqn.b\n");
    write(TARGET + "sessions/iqn.a/initiator_name", "iqn.a\n");
    write(TARGET + "sessions/iqn.a_1/initiator_name", "iqn.a\n");
    return this;
  }

  /// One library with two drives, next to a disk.
  public HostTree withTapeLibrary() throws IOException {
    addDevice(PHYSICAL + "0:0", "0", "sg0");
    addDevice(PHYSICAL + "1:0", "8", "sg1");
    addDevice(PHYSICAL + "2:0", "1", "sg2", "st0", "nst0", "st0a");
    addDevice(PHYSICAL + "3:0", "1", "sg3", "st1", "nst1", "st1l");
    write(
        "dev/sg1",
        """
          Storage Changer /dev/sg1:2 Drives, 4 Slots ( 1 Import/Export )
        Data Transfer Element 0:Full (Storage Element 3 Loaded):VolumeTag = E01003L8
        Data Transfer Element 1:Empty
              Storage Element 1:Full :VolumeTag=000711L4
              Storage Element 2:Empty:VolumeTag=
              Storage Element 3:Empty
              Storage Element 4 IMPORT/EXPORT:Full :VolumeTag=CLN001L1
        """);
    return this;
  }

  /// One library with three tapes and two drives, of which one runs and is loaded.
  public HostTree withVtl() throws IOException {
    addDevice(VIRTUAL + "0:0", "8", "sg8");
    addDevice(VIRTUAL + "1:0", "1", "sg9", "st9");
    write(
        "etc/mhvtl/device.conf",
        """
        VERSION: 5
        # Library: 30 CHANNEL: 00 TARGET: 08 LUN: 00
        Library: 10 CHANNEL: 00 TARGET: 00 LUN: 00
         Vendor identification: SPECTRA

        Drive: 11 CHANNEL: 00 TARGET: 01 LUN: 00
         Library ID: 10 Slot: 01

        Drive: 12 CHANNEL: 00 TARGET: 02 LUN: 00
         Library ID: 10 Slot: 02
        """);
    write(
        "etc/mhvtl/library_contents.10",
        """
        Drive 1:
        Picker 1:
        MAP 1:
        # Slot 9: COMMENT
        Trailing
        Slot 01: L10001S3
        Slot 02:
        Slot 03: L10003S3
        Slot 04: CLN101L4
        """);
    write("proc/1/cmdline", "/sbin/init\0");
    write("proc/70/cmdline", "/usr/bin/vtltape\0-F\0-q11\0-v1\0");
    write("proc/71/cmdline", "/usr/bin/vtllibrary\0-F\0-q10\0");
    write("proc/72/cmdline", "grep\0vtltape\0-q12\0");
    write(
        "dev/sg8",
        """
          Storage Changer /dev/sg8:2 Drives, 1 Slots ( 0 Import/Export )
        Data Transfer Element 0:Full (Unknown Storage Element Loaded)
        Data Transfer Element 1:Empty
              Storage Element 1:Empty
        """);
    return this;
  }

  /// Returns a command that prints the device file as the changer's status.
  public String mtx() throws IOException {
    var script = write("mtx", "#!/bin/sh\n[ \"$1 $3\" = '-f status' ] && cat \"$2\"\n");
    return Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"))
        .toString();
  }

  private void addDevice(String device, String type, String generic, String... tapes)
      throws IOException {
    write(device + "/type", type + "\n");
    link(device, "scsi_generic", generic);
    for (var tape : tapes) {
      link(device, "scsi_tape", tape);
    }
  }

  private void link(String device, String deviceClass, String name) throws IOException {
    var directory =
        Files.createDirectories(root.resolve(device).resolve(deviceClass).resolve(name));
    Files.createSymbolicLink(directory.resolve("device"), Path.of("../.."));
    var entries = Files.createDirectories(root.resolve("sys/class").resolve(deviceClass));
    Files.createSymbolicLink(entries.resolve(name), entries.relativize(directory));
  }
}
