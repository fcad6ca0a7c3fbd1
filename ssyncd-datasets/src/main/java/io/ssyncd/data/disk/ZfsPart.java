package io.ssyncd.data.disk;

import io.ssyncd.data.GenerationName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One ZFS dataset, as the {@code zfs} command listed it.
 *
 * @param path the path below the top dataset: empty, or such as {@code /a/deep}
 * @param values the values of the properties that have one
 * @param own the names of the properties that are not inherited
 * @param snapshots all snapshots, including those of other tools, oldest first
 */
record ZfsPart(
    String name,
    String path,
    String guid,
    Map<String, String> values,
    Set<String> own,
    List<Mark> snapshots,
    List<Mark> bookmarks) {
  /**
   * The properties that are replicated, because they determine where and how applications see the
   * files.
   */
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

  /** Further replicated properties, which only OpenZFS supports. */
  static final List<String> CARRIED_BY_OPENZFS = List.of("acltype", "relatime");

  /**
   * A ZFS snapshot or bookmark.
   *
   * @param name the full name, such as {@code tank/www@ssyncd-7-812}
   * @param place the path of its dataset in this generation; see {@link ZfsLayout}
   * @param held whether it has a {@code zfs hold}
   */
  record Mark(String name, String guid, long transaction, @Nullable String place, boolean held) {
    /**
     * Returns the generation of this snapshot or bookmark, or an empty result if another tool
     * created it.
     */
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

  /**
   * Returns the properties to set on this dataset's replica. Automatic mounting is disabled,
   * because only ssyncd may mount a replica.
   */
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
