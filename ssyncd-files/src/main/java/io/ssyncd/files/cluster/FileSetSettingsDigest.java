package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A digest of a member's settings for a file set, which the members compare. The wire format is one
 * i32 for each setting, followed by the directory ID.
 *
 * @param settingHashes a hash of each setting's value, in the order of {@link #KEYS}
 * @param directoryId an ID that is equal for members that share one directory on one host; empty if
 *     unknown
 */
record FileSetSettingsDigest(List<Integer> settingHashes, String directoryId) {
  /**
   * The setting name that a warning shows if members differ in {@code exclude} or {@code only}. The
   * warning cannot tell which of the two differs, because both settings share one hash.
   */
  static final String SELECTION_KEY = "exclude or only";

  private static final Logger log = LoggerFactory.getLogger(FileSetSettingsDigest.class);

  private static final List<String> KEYS =
      List.of("path", "members", "check", "reload", "collect", SELECTION_KEY, "settle", "keep");

  /**
   * Returns a digest of the file set's settings, without accessing the disk. Call {@link
   * #withDirectoryIdentity} to also identify the file set's directory.
   */
  static FileSetSettingsDigest of(FileSet set) {
    return new FileSetSettingsDigest(
        Stream.of(
                set.path(),
                set.members(),
                set.check(),
                set.reload(),
                set.auto(),
                normalizedFileFilters(set),
                set.settle(),
                set.keep())
            .map(value -> value.toString().hashCode())
            .toList(),
        "");
  }

  /**
   * Returns the {@code exclude} and {@code only} patterns in the form that is hashed. If {@code
   * only} is set, both lists are sorted, because the order of patterns has no effect. If it is not
   * set, the {@code exclude} patterns keep their configured order. Members compare the hash, so
   * this form must not change.
   */
  private static List<?> normalizedFileFilters(FileSet set) {
    return set.only().isEmpty()
        ? set.exclude()
        : List.of(new TreeSet<>(set.exclude()), new TreeSet<>(set.only()));
  }

  /**
   * Returns a copy of this digest that also identifies the directory at {@code path}. The directory
   * ID consists of the host's boot ID and the directory's device and inode. Two members with the
   * same ID therefore use the same directory on the same host.
   */
  FileSetSettingsDigest withDirectoryIdentity(Path path) {
    try {
      String host = Files.readAllLines(Path.of("/proc/sys/kernel/random/boot_id")).get(0);
      return new FileSetSettingsDigest(settingHashes, host + Files.getAttribute(path, "fileKey"));
    } catch (IOException e) {
      log.debug("Cannot determine whether another member shares the directory {}.", path, e);
      return new FileSetSettingsDigest(settingHashes, "");
    }
  }

  List<String> namesOfDifferingSettings(FileSetSettingsDigest other) {
    return IntStream.range(0, KEYS.size())
        .filter(key -> !settingHashes.get(key).equals(other.settingHashes.get(key)))
        .mapToObj(KEYS::get)
        .toList();
  }

  /**
   * Returns whether the setting {@code members} is empty, which means that every balancer should
   * hold the file set.
   */
  boolean isFileSetAssignedToAllBalancers() {
    return settingHashes.get(KEYS.indexOf("members")) == List.of().toString().hashCode();
  }

  /** Returns the hash of the settings {@code exclude} and {@code only}. */
  int fileFilterHash() {
    return settingHashes.get(KEYS.indexOf(SELECTION_KEY));
  }

  boolean usesSamePhysicalDirectoryAs(FileSetSettingsDigest other) {
    return !directoryId.isEmpty() && directoryId.equals(other.directoryId);
  }

  void write(DataOutputStream out) throws IOException {
    for (int value : settingHashes) {
      out.writeInt(value);
    }
    out.writeUTF(directoryId);
  }

  static FileSetSettingsDigest read(DataInputStream in) throws IOException {
    List<Integer> values = new ArrayList<>();
    while (values.size() < KEYS.size()) {
      values.add(in.readInt());
    }
    return new FileSetSettingsDigest(List.copyOf(values), in.readUTF());
  }
}
