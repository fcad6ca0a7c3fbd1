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
 * How a member has set a set up, as far as others compare that: value i32 of each key | directory.
 *
 * @param values a hash of each key's, in the order of {@link #KEYS}
 * @param directory the same for members that use one directory of one host; empty if unknown
 */
record Setup(List<Integer> values, String directory) {
  /** The two keys share one value, so that 1.0.0 sees {@code only} as a different exclude. */
  static final String SELECTION = "exclude or only";

  private static final Logger log = LoggerFactory.getLogger(Setup.class);

  private static final List<String> KEYS =
      List.of("path", "members", "check", "reload", "collect", SELECTION, "settle", "keep");

  /** Without a look at the disk. */
  static Setup of(FileSet set) {
    return new Setup(
        Stream.of(
                set.path(),
                set.members(),
                set.check(),
                set.reload(),
                set.auto(),
                patterns(set),
                set.settle(),
                set.keep())
            .map(value -> value.toString().hashCode())
            .toList(),
        "");
  }

  /** The order of patterns has no effect, but 1.0.0 compares it, so it counts without only. */
  private static List<?> patterns(FileSet set) {
    return set.only().isEmpty()
        ? set.exclude()
        : List.of(new TreeSet<>(set.exclude()), new TreeSet<>(set.only()));
  }

  /** The same, with the directory that is at a path now. */
  Setup at(Path path) {
    try {
      String host = Files.readAllLines(Path.of("/proc/sys/kernel/random/boot_id")).get(0);
      return new Setup(values, host + Files.getAttribute(path, "fileKey"));
    } catch (IOException e) {
      log.debug("Cannot determine whether another member shares the directory {}.", path, e);
      return new Setup(values, "");
    }
  }

  /** The keys that another member has other values of. */
  List<String> differences(Setup other) {
    return IntStream.range(0, KEYS.size())
        .filter(key -> !values.get(key).equals(other.values.get(key)))
        .mapToObj(KEYS::get)
        .toList();
  }

  /** Returns whether {@code members} is empty, so that every balancer is meant to hold the set. */
  boolean isForAllBalancers() {
    return values.get(KEYS.indexOf("members")) == List.of().toString().hashCode();
  }

  /** Returns the hash of {@code exclude} and {@code only}. */
  int selection() {
    return values.get(KEYS.indexOf(SELECTION));
  }

  boolean sharesDirectoryWith(Setup other) {
    return !directory.isEmpty() && directory.equals(other.directory);
  }

  void write(DataOutputStream out) throws IOException {
    for (int value : values) {
      out.writeInt(value);
    }
    out.writeUTF(directory);
  }

  static Setup read(DataInputStream in) throws IOException {
    List<Integer> values = new ArrayList<>();
    while (values.size() < KEYS.size()) {
      values.add(in.readInt());
    }
    return new Setup(List.copyOf(values), in.readUTF());
  }
}
