package io.ssyncd.data.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** Inspects and changes single btrfs subvolumes. Thread-safe. */
final class BtrfsSubvolumes {
  private static final Long ROOT_INODE = 256L;

  private final FileSystemCommand btrfs;

  /**
   * The output of {@code btrfs subvolume show}.
   *
   * @param number the subvolume id, which is larger for each new subvolume
   * @param id the UUID that {@code btrfs send} gives it: its received UUID, or else its own
   * @param createdTransaction the transaction that created it
   * @param changedTransaction the last transaction that changed it
   * @param hasReceivedUuid whether it has a received UUID, which its read-only snapshots inherit
   * @param hasInheritedUuid whether it has that UUID without having been received itself
   */
  record Subvolume(
      long number,
      String id,
      long createdTransaction,
      long changedTransaction,
      boolean hasReceivedUuid,
      boolean hasInheritedUuid) {}

  BtrfsSubvolumes(FileSystemCommand btrfs) {
    this.btrfs = btrfs;
  }

  static boolean isSubvolume(Path path) throws IOException {
    return Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)
        && ROOT_INODE.equals(Files.getAttribute(path, "unix:ino"));
  }

  Subvolume readSubvolumeInfo(Path subvolume) throws IOException {
    Map<String, String> fields = new HashMap<>();
    for (String line : btrfs.run("subvolume", "show", subvolume.toString())) {
      String[] field = line.split(":", 2);
      fields.putIfAbsent(field[0].strip(), field[field.length - 1].strip());
    }
    UnaryOperator<String> field = name -> Objects.requireNonNull(fields.get(name), name);
    String receivedUuid = field.apply("Received UUID");
    boolean received = !receivedUuid.equals("-");
    long created = Long.parseLong(field.apply("Gen at creation"));
    // "Receive transid" reveals an inherited received UUID: a snapshot inherits both values, so its
    // transid is older than its own creation. The field is missing before btrfs-progs 5.14.2.
    String receivedIn = fields.get("Receive transid");
    return new Subvolume(
        Long.parseLong(field.apply("Subvolume ID")),
        received ? receivedUuid : field.apply("UUID"),
        created,
        Long.parseLong(field.apply("Generation")),
        received,
        received && receivedIn != null && Long.parseLong(receivedIn) < created);
  }

  /** Returns the subvolumes directly below the given subvolume, as relative paths. */
  List<String> listNested(Path subvolume) throws IOException {
    List<String> lines = btrfs.run("subvolume", "list", "-o", subvolume.toString());
    if (lines.isEmpty()) {
      return lines;
    }
    // Both "subvolume list" and "subvolume show" print paths relative to the top of the file
    // system.
    String own = btrfs.run("subvolume", "show", subvolume.toString()).get(0) + "/";
    return lines.stream()
        .map(line -> line.replaceFirst(".*? path (" + Pattern.quote(own) + ")?", ""))
        .toList();
  }

  void makeReadOnly(Path subvolume) throws IOException {
    btrfs.run("property", "set", "-t", "subvol", subvolume.toString(), "ro", "true");
  }

  void delete(Path subvolume, DeletionProof proof) throws IOException {
    btrfs.destroy(proof, "subvolume", "delete", subvolume.toString());
  }

  /** Writes all dirty pages of the file system that contains the path, and commits them. */
  void sync(Path any) throws IOException {
    btrfs.run("filesystem", "sync", any.toString());
  }
}
