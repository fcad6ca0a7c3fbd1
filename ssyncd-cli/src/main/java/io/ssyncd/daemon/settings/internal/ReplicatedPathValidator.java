package io.ssyncd.daemon.settings.internal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Validates the paths of file sets, datasets and shared directories. Other members can write to
 * these paths, so a path must not contain the daemon's own configuration or programs. Two paths
 * must not overlap. Symbolic links are followed.
 */
final class ReplicatedPathValidator {
  /**
   * System directories that must not be configured as a file set or dataset. Their subdirectories
   * are allowed.
   */
  private static final Set<Path> SYSTEM_DIRECTORIES =
      toPathSet(
          "/",
          "/bin",
          "/boot",
          "/etc",
          "/home",
          "/lib",
          "/lib64",
          "/root",
          "/run",
          "/sbin",
          "/tmp",
          "/usr",
          "/usr/bin",
          "/usr/lib",
          "/usr/sbin",
          "/var",
          "/var/lib");

  private static final Set<Path> VIRTUAL_FILE_SYSTEMS = toPathSet("/dev", "/proc", "/sys");

  private final Path dataDirectory;

  /**
   * The daemon's own files and programs, which no replicated directory may contain. Each map key
   * describes the file in error messages.
   */
  private final Map<String, Path> protectedFiles = new TreeMap<>();

  /**
   * The replicated directories that have passed validation. A directory that is validated later
   * must not overlap with them. Each map key is the directory's description for error messages.
   */
  private final Map<String, Path> reservedPaths = new LinkedHashMap<>();

  ReplicatedPathValidator(Path dataDirectory) {
    this.dataDirectory = dataDirectory;
  }

  private static Set<Path> toPathSet(String... paths) {
    return java.util.Arrays.stream(paths)
        .map(Path::of)
        .collect(java.util.stream.Collectors.toUnmodifiableSet());
  }

  /**
   * Registers a file that must not be inside any file set or dataset.
   *
   * @param description describes the file in error messages, after the words "must not contain"
   */
  ReplicatedPathValidator forbidReplicatingFile(String description, Path file) {
    protectedFiles.put(description, file.toAbsolutePath());
    return this;
  }

  /**
   * Validates a file set's path, and remembers the path so that directories validated later cannot
   * overlap with it. Returns an error message, or empty if the path is valid.
   *
   * @param programs the file set's check and reload programs
   */
  Optional<String> validateAndRegisterFileSetPath(
      String name, Path path, Map<String, Path> programs) {
    return path.isAbsolute() && Files.exists(path) && !Files.isDirectory(path)
        ? Optional.of(
            "is not a directory; to replicate one file, set path to its directory and add only ="
                + " [\"FILE\"] to the file set")
        : validateAndRegisterReplicatedPath("the path of file set " + name, path, programs);
  }

  /**
   * Validates the path of a replicated directory, and remembers the path so that directories
   * validated later cannot overlap with it. Returns an error message, or empty if the path is
   * valid.
   *
   * @param name the directory's description for error messages, such as "the path of file set X"
   * @param programs the programs that ssyncd runs for this directory, by configuration key; the
   *     directory must not contain them
   */
  Optional<String> validateAndRegisterReplicatedPath(
      String name, Path path, Map<String, Path> programs) {
    if (!path.isAbsolute()) {
      return Optional.of("must be an absolute path, not " + path);
    }
    if (!path.normalize().equals(path)) {
      return Optional.of("must not contain . or .. components; write " + path.normalize());
    }
    Path real = resolveSymlinks(path);
    if (SYSTEM_DIRECTORIES.contains(path) || SYSTEM_DIRECTORIES.contains(real)) {
      return Optional.of("is the system directory " + real + "; specify a subdirectory");
    }
    if (VIRTUAL_FILE_SYSTEMS.stream().anyMatch(real::startsWith)) {
      return Optional.of(
          "is in a virtual file system of the kernel (" + real + "), which cannot be replicated");
    }
    if (pathsOverlap(path, dataDirectory)) {
      return Optional.of("overlaps with data-dir, " + dataDirectory);
    }
    Map<String, Path> all = new LinkedHashMap<>(protectedFiles);
    programs.forEach((key, program) -> all.put("its own " + key + " program", program));
    for (Map.Entry<String, Path> each : all.entrySet()) {
      if (directoryContains(path, each.getValue())) {
        return Optional.of(
            "must not contain "
                + each.getKey()
                + ", "
                + each.getValue()
                + ", because other members could then control this daemon by writing to that path");
      }
    }
    for (Map.Entry<String, Path> other : reservedPaths.entrySet()) {
      if (pathsOverlap(path, other.getValue())) {
        return Optional.of("overlaps with " + other.getKey() + ", " + other.getValue());
      }
    }
    reservedPaths.put(name, path);
    return Optional.empty();
  }

  private static boolean pathsOverlap(Path one, Path other) {
    return directoryContains(one, other) || directoryContains(other, one);
  }

  private static boolean directoryContains(Path directory, Path file) {
    return file.startsWith(directory)
        || resolveSymlinks(file).startsWith(resolveSymlinks(directory));
  }

  /** Resolves symbolic links in the longest existing prefix of the path. */
  private static Path resolveSymlinks(Path path) {
    Path absolute = path.toAbsolutePath().normalize();
    for (Path at = absolute; at != null; at = at.getParent()) {
      try {
        return at.toRealPath().resolve(at.relativize(absolute)).normalize();
      } catch (IOException e) {
        continue; // This part of the path does not exist, so try its parent directory.
      }
    }
    return absolute;
  }
}
