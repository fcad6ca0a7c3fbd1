package io.ssyncd.system.leases;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One flipped bit or truncation in a member's directory.
 *
 * @param file the path relative to that directory
 * @param mask the flipped bit, or 0 if the file was truncated at the offset
 * @param used the length of the file before the damage, without its trailing zeros
 */
record FileDamage(Path file, int offset, int mask, int used) {
  private static final Logger log = LoggerFactory.getLogger(FileDamage.class);
  private static final List<String> KINDS = List.of(".log", ".snapshot", "");

  /** Segments, snapshots and all other files are equally likely. The member may be running. */
  static FileDamage inflict(Path directory, Random random) throws IOException {
    while (true) {
      String kind = KINDS.get(random.nextInt(KINDS.size()));
      List<Path> files =
          files(directory.toFile()).filter(file -> kind(file).equals(kind)).sorted().toList();
      if (files.isEmpty()) {
        continue;
      }
      Path file = files.get((int) (random.nextDouble() * files.size()));
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
        byte[] bytes = Files.readAllBytes(file);
        int used = bytes.length;
        while (used > 0 && bytes[used - 1] == 0) {
          used--;
        }
        if (used == 0) {
          continue;
        }
        int offset = drawOffset(bytes, used, random);
        int mask = random.nextInt(4) == 0 ? 0 : 1 << random.nextInt(Byte.SIZE);
        if (mask == 0) {
          offset = random.nextInt(5) == 0 ? 0 : offset;
          channel.truncate(offset);
        } else {
          channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[offset] ^ mask)}), offset);
        }
        channel.force(true);
        return new FileDamage(directory.relativize(file), offset, mask, used);
      } catch (NoSuchFileException e) {
        log.debug("The member has just deleted {}, so another file is drawn.", file, e);
      }
    }
  }

  /** Unlike {@link Files#walk}, this tolerates files that vanish meanwhile. */
  private static Stream<Path> files(File file) {
    File[] children = file.listFiles();
    return children == null
        ? Stream.of(file.toPath())
        : Stream.of(children).flatMap(FileDamage::files);
  }

  private static String kind(Path file) {
    return KINDS.stream().filter(file.toString()::endsWith).findFirst().orElseThrow();
  }

  /** Favours the header and the end, and skips long runs of zeros, which are padding. */
  private static int drawOffset(byte[] bytes, int used, Random random) {
    double fraction = random.nextDouble();
    int offset =
        switch (random.nextInt(6)) {
          case 0, 1 -> (int) (fraction * Math.min(used, 72));
          case 2 -> (int) (fraction * Math.min(used, 512));
          case 3 -> used - 1 - (int) (fraction * Math.min(used, 256));
          default -> (int) (fraction * used);
        };
    int next = offset;
    while (bytes[next] == 0) {
      next++;
    }
    return next - offset > 64 ? next : offset;
  }

  /** A name such as {@code votes} is also a word, so it counts only as part of a path. */
  boolean isNamedIn(String message) {
    String name = String.valueOf(file.getFileName());
    return message.contains(name.contains(".") ? name : "/" + name);
  }

  String category() {
    return (mask == 0 ? "truncated " : "flipped ") + file.toString().replaceAll("\\d+", "N");
  }

  @Override
  public String toString() {
    return "%s %s at byte %d of %d"
        .formatted(file, mask == 0 ? "truncated" : "flipped with mask " + mask, offset, used);
  }
}
