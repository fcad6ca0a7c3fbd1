package io.ssyncd.directories.disk;

import io.ssyncd.directories.RawPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code .ssyncd/marker}, which ties a tree to one state of its index. It is absent from
 * an unmounted directory, and outdated in a restored one.
 *
 * @param writer the ID of the index
 * @param generation counts the commits of the index. The marker is written first, so a crash can
 *     leave it ahead by one.
 */
public record Marker(long writer, long generation) {
  private static final String NAME = "marker";
  private static final Pattern FORMAT = Pattern.compile("(\\p{XDigit}{16}) (\\p{XDigit}{16})\n");

  /** Returns null if there is no marker. A damaged one matches no index. */
  public static @Nullable Marker read(Tree tree) throws IOException {
    Descriptor metadata = tree.metadata();
    try (Descriptor file = metadata == null ? null : metadata.open(NAME)) {
      if (file == null) {
        return null;
      }
      byte[] text = new byte[64];
      int length = !file.stat().isFile() ? 0 : file.read(text, text.length, 0);
      Matcher fields = FORMAT.matcher(new String(text, 0, length, StandardCharsets.ISO_8859_1));
      return fields.lookingAt()
          ? new Marker(
              HexFormat.fromHexDigitsToLong(fields.group(1)),
              HexFormat.fromHexDigitsToLong(fields.group(2)))
          : new Marker(0, 0);
    }
  }

  /**
   * Returns when the marker's file was created, which distinguishes it from a copy, or 0 if that is
   * unknown.
   */
  public static long createdNanos(Tree tree) throws IOException {
    Descriptor metadata = tree.metadata();
    EntryStat stat = metadata == null ? null : metadata.stat(NAME);
    return stat == null ? 0 : stat.createdNanos();
  }

  /** Writes the first marker of an index. */
  public void create(Tree tree) throws IOException {
    tree.createMetadata();
    tree.privateDirectory("").unlink(NAME);
    write(tree);
    tree.syncLater(tree.privateDirectory(""));
    tree.sync();
  }

  /**
   * Overwrites the marker durably. It fits in one sector, and needs no new space on a full disk.
   */
  public void write(Tree tree) throws IOException {
    HexFormat hex = HexFormat.of();
    byte[] text =
        RawPaths.bytes(hex.toHexDigits(writer) + " " + hex.toHexDigits(generation) + "\n");
    try (Descriptor file = tree.privateDirectory("").openOrCreate(NAME)) {
      file.write(text, text.length, 0);
      file.sync();
    }
  }

  public boolean matchesIndex(Marker index) {
    long ahead = generation - index.generation;
    return writer == index.writer && (ahead == 0 || ahead == 1);
  }
}
