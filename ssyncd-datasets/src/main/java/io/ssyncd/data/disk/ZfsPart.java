package io.ssyncd.data.disk;

import io.ssyncd.data.GenerationName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A ZFS dataset, as it was listed.
 *
 * @param path below the top of its tree: empty, or such as {@code /a/deep}
 * @param values of properties, but those that have none
 * @param own the properties that it does not inherit
 * @param snapshots oldest first, those of others too
 */
record ZfsPart(
    String name,
    String path,
    String guid,
    Map<String, String> values,
    Set<String> own,
    List<Mark> snapshots,
    List<Mark> bookmarks) {
  /** What decides where and how programs see the files: a copy has it like its original. */
  static final List<String> CARRIED =
      List.of(
          "mountpoint",
          "readonly",
          "compression",
          "recordsize",
          "atime",
          "exec",
          "setuid",
          "devices",
          "xattr");

  /** More of them, which OpenZFS alone has. */
  static final List<String> CARRIED_BY_OPENZFS = List.of("acltype", "relatime");

  /**
   * A snapshot or bookmark.
   *
   * @param name in full, such as {@code tank/www@ssyncd-7-812}
   * @param place where its dataset belongs in this generation, see {@link ZfsLayout}
   * @param held whether it has a {@code zfs hold}
   */
  record Mark(String name, String guid, long transaction, @Nullable String place, boolean held) {
    /** Empty for those of others. */
    Optional<GenerationName> generation() {
      return GenerationName.ofSnapshot(
          name.substring(Math.max(name.indexOf('@'), name.indexOf('#')) + 1));
    }
  }

  String value(String property) {
    return values.getOrDefault(property, "");
  }

  String at(GenerationName generation) {
    return name + "@" + generation.snapshot();
  }

  Optional<Mark> snapshot(GenerationName generation) {
    String wanted = at(generation);
    return snapshots.stream().filter(each -> each.name().equals(wanted)).findAny();
  }

  List<Mark> ours() {
    return snapshots.stream().filter(each -> each.generation().isPresent()).toList();
  }

  List<Mark> after(Mark snapshot) {
    return snapshots.subList(snapshots.indexOf(snapshot) + 1, snapshots.size());
  }

  boolean isEncrypted() {
    return values.containsKey("encryptionroot");
  }

  boolean isMounted() {
    return value("mounted").equals("yes");
  }

  boolean isMountable() {
    return value("mountpoint").startsWith("/") && !value("canmount").equals("off");
  }

  /** The properties of its copy, which nobody but the daemon mounts. */
  Map<String, String> carried() {
    Map<String, String> carried = new TreeMap<>(values);
    carried.keySet().removeIf(each -> !own.contains(each) || !isCarried(each));
    carried.put("canmount", value("canmount").equals("off") ? "off" : "noauto");
    return carried;
  }

  static boolean isCarried(String property) {
    return CARRIED.contains(property) || CARRIED_BY_OPENZFS.contains(property);
  }
}
