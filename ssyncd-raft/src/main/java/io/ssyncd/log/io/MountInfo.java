package io.ssyncd.log.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One line of {@code /proc/PID/mountinfo}; see proc_pid_mountinfo(5).
 *
 * @param escapedRoot the mounted directory within its file system, with the kernel's escapes
 * @param propagation the optional fields, such as {@code master:1}
 * @param source the device, or for ZFS the dataset or snapshot
 * @param escapedOptions the options of the superblock, with the kernel's escapes
 */
public record MountInfo(
    String id,
    String parentId,
    String escapedRoot,
    String mountPoint,
    List<String> propagation,
    String type,
    String source,
    List<String> escapedOptions) {
  private static final Pattern OCTAL = Pattern.compile("\\\\([0-3][0-7]{2})");

  /** Returns the mounts of this process, oldest first. */
  public static List<MountInfo> readOwn() throws IOException {
    return read(Path.of("/proc/self"));
  }

  /** Returns the mounts of the process with this directory in {@code /proc}, oldest first. */
  public static List<MountInfo> read(Path process) throws IOException {
    // Files.readString would fail for any mount point that is not UTF-8.
    return parse(
        new String(Files.readAllBytes(process.resolve("mountinfo")), StandardCharsets.UTF_8));
  }

  public static List<MountInfo> parse(String table) {
    // The kernel escapes a line feed in a path, but not a carriage return.
    return Pattern.compile("\n")
        .splitAsStream(table)
        .filter(line -> !line.isEmpty())
        .map(MountInfo::parseLine)
        .toList();
  }

  private static MountInfo parseLine(String line) {
    List<String> fields = List.of(line.split(" ", -1));
    int separator = fields.indexOf("-");
    return new MountInfo(
        fields.get(0),
        fields.get(1),
        fields.get(3),
        unescape(fields.get(4)),
        fields.subList(6, separator),
        fields.get(separator + 1),
        unescape(fields.get(separator + 2)),
        List.of(fields.get(separator + 3).split(",", -1)));
  }

  /** Returns the value of a superblock option of the form {@code NAME=VALUE}. */
  public Optional<String> option(String name) {
    return escapedOptions.stream()
        .filter(option -> option.startsWith(name + "="))
        .map(option -> unescape(option.substring(name.length() + 1)))
        .findFirst();
  }

  /** Decodes the octal escapes of mount and export tables. */
  public static String unescape(String field) {
    return OCTAL
        .matcher(field)
        .replaceAll(
            code ->
                Matcher.quoteReplacement(Character.toString(Integer.parseInt(code.group(1), 8))));
  }
}
