package io.ssyncd.source.recent;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The version and parameters of the loaded xt_recent kernel module.
 *
 * <p>The module parameter {@code ip_pkt_list_tot}, rounded up to a power of two, is the minimum
 * number of timestamps that an entry can hold. If the parameter is not set, the kernel uses the
 * largest {@code --hitcount} of the table's rules, or 32 if no rule has one.
 *
 * @param version the module's version; empty for the stock module
 * @param sourceVersion identifies the module's build; empty if unknown
 * @param entriesPerTable the capacity of a table; further entries silently evict the oldest
 * @param stampsPerEntry the value of {@code ip_pkt_list_tot}; empty if it is not set
 */
public record XtRecentModule(
    String version, String sourceVersion, OptionalInt entriesPerTable, OptionalInt stampsPerEntry) {
  /**
   * The version string of ssyncd's patched xt_recent module, which supports the restore command.
   */
  public static final String RESTORE_VERSION = "ssyncd-restore-1";

  private static final Logger log = LoggerFactory.getLogger(XtRecentModule.class);

  /**
   * Reads the module's information from {@code directory}, normally {@code /sys/module/xt_recent}.
   */
  static XtRecentModule readFromSysfs(Path directory) {
    OptionalInt stamps = readInt(directory.resolve("parameters/ip_pkt_list_tot"));
    return new XtRecentModule(
        readText(directory.resolve("version")),
        readText(directory.resolve("srcversion")),
        readInt(directory.resolve("parameters/ip_list_tot")),
        stamps.orElse(0) == 0 ? OptionalInt.empty() : stamps);
  }

  /**
   * Returns how many entries a table has room for in total, or {@link Integer#MAX_VALUE} if the
   * capacity is unknown.
   */
  public int room() {
    return entriesPerTable.orElse(Integer.MAX_VALUE);
  }

  /**
   * Returns whether the module is ssyncd's patched version, which can restore an entry's
   * timestamps.
   */
  public boolean restores() {
    return version.equals(RESTORE_VERSION);
  }

  private static OptionalInt readInt(Path file) {
    String text = readText(file);
    try {
      return text.isEmpty() ? OptionalInt.empty() : OptionalInt.of(Integer.parseInt(text));
    } catch (NumberFormatException e) {
      log.warn("Ignoring the module parameter {}, which is not a number: {}", file, e.getMessage());
      return OptionalInt.empty();
    }
  }

  private static String readText(Path file) {
    try {
      return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1).strip() : "";
    } catch (IOException e) {
      log.warn("Cannot read the module information in {}: {}", file, e.toString());
      return "";
    }
  }
}
