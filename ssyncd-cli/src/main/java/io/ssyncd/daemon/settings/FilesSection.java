package io.ssyncd.daemon.settings;

import io.ssyncd.files.FileSet;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.FileSetWarning;
import io.ssyncd.source.program.ProgramFile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads the configuration section {@code files}, which defines the file sets. All members share
 * this section, even those that do not hold a given file set. A set's check and reload programs
 * need to exist only on the members that hold it.
 */
final class FilesSection {
  private static final int MAX_PATTERNS = 100;
  private static final int MAX_PATTERN_LENGTH = 1024;

  private final @Nullable LogConfig log;
  private final ReplicatedPathValidator pathValidator;
  private final List<Warning> warnings;

  /**
   * @param log the settings from the section {@code cluster}; null if this member is missing from
   *     the member list, an error that has already been recorded
   * @param warnings receives warnings about valid but risky settings
   */
  FilesSection(
      @Nullable LogConfig log, ReplicatedPathValidator pathValidator, List<Warning> warnings) {
    this.log = log;
    this.pathValidator = pathValidator;
    this.warnings = warnings;
  }

  List<FileSet> read(ConfigSection files) {
    boolean plainText = files.bool("plain-text", /* fallback= */ false);
    ConfigSection named = files.section("sets");
    List<FileSet> sets = new ArrayList<>();
    for (String name : named.names()) {
      if (SettingsFile.isValidClusterOrMemberName(name)) {
        readFileSet(name, named.section(name)).ifPresent(sets::add);
      } else {
        named.wrong(
            name,
            "is not a valid file set name; use up to 63 letters, digits, dots, hyphens and"
                + " underscores");
      }
    }
    if (sets.size() > FileSet.MAX_SETS) {
      files.wrong("sets", "has more than the maximum of " + FileSet.MAX_SETS + " file sets");
    }
    if (!sets.isEmpty() && log != null && TransportSecuritySettings.isUnencryptedOnNetwork(log)) {
      enforceEncryptionPolicy(files, plainText);
    }
    files.reportUnknownKeys();
    return sets;
  }

  private void enforceEncryptionPolicy(ConfigSection files, boolean plainTextAllowed) {
    if (plainTextAllowed) {
      warnings.add(
          FileSetWarning.FILES_PLAIN_TEXT.createWarning(
              "File sets are replicated without encryption. Anyone who can capture that traffic can"
                  + " read the files, including private keys, and anyone who can modify it can"
                  + " become root on every member. Configure cluster.tls."));
    } else {
      files.wrong(
          "sets",
          "would be replicated in plain text; configure cluster.tls (ssyncd tls init creates the"
              + " certificates), or set files.plain-text = true");
    }
  }

  private Optional<FileSet> readFileSet(String name, ConfigSection fileSetSection) {
    Path path = fileSetSection.path("path", "");
    boolean named = !fileSetSection.required("path").isEmpty();
    List<String> members = readMembers(fileSetSection);
    boolean heldLocally =
        log != null && (members.isEmpty() ? !log.self().witness() : members.contains(log.member()));
    Map<String, Path> programs = new TreeMap<>();
    List<String> check = readCommand(fileSetSection, "check", heldLocally, programs);
    List<String> reload = readCommand(fileSetSection, "reload", heldLocally, programs);
    if (named) {
      pathValidator
          .validateAndRegisterFileSetPath(name, path, programs)
          .ifPresent(why -> fileSetSection.wrong("path", why));
    }
    String collect = fileSetSection.string("collect", "auto");
    if (!Set.of("auto", "by-hand").contains(collect)) {
      fileSetSection.wrong("collect", "must be one of [auto, by-hand], not \"" + collect + "\"");
    }
    List<String> only = readIncludePatterns(fileSetSection);
    List<String> exclude = readPatterns(fileSetSection, "exclude", "exclude", path, "file set");
    Duration settle =
        fileSetSection.duration(
            "settle", Duration.ofSeconds(1), Duration.ofMillis(100), Duration.ofMinutes(10));
    int keep = fileSetSection.integer("keep", 10, 2, 100);
    fileSetSection.reportUnknownKeys();
    return named
        ? Optional.of(
            new FileSet(
                name,
                path,
                members,
                check,
                reload,
                collect.equals("auto"),
                exclude,
                settle,
                keep,
                only))
        : Optional.empty();
  }

  private List<String> readMembers(ConfigSection fileSetSection) {
    List<String> members = fileSetSection.strings("members", List.of());
    if (members.isEmpty() && fileSetSection.has("members")) {
      fileSetSection.wrong(
          "members", "is empty; remove it to replicate the file set to all balancers");
    }
    Set<String> seen = new HashSet<>();
    for (String member : members) {
      LogConfig.MemberAddress known = log == null ? null : log.members().get(member);
      if (!seen.add(member)) {
        fileSetSection.wrong("members", "names " + member + " twice");
      } else if (log != null && known == null) {
        fileSetSection.wrong(
            "members",
            "names " + member + ", which is not in cluster.members: " + log.members().keySet());
      } else if (known != null && known.witness()) {
        fileSetSection.wrong(
            "members", "names " + member + ", which is a witness and cannot hold files");
      }
    }
    return members;
  }

  /**
   * Reads the command that checks a file set or reloads the service that uses it.
   *
   * <p>If the program is missing or writable by other users, only a warning is recorded, so that
   * session replication can still start. The program is checked again before each run.
   *
   * @param programPathsByKey receives the program's path under {@code key}
   */
  private List<String> readCommand(
      ConfigSection fileSetSection,
      String key,
      boolean replicatedOnThisMember,
      Map<String, Path> programPathsByKey) {
    List<String> command = fileSetSection.readStringOrStringList(key);
    if (!fileSetSection.has(key)) {
      return List.of();
    }
    String program = command.isEmpty() ? "" : command.get(0);
    if (!program.startsWith("/") || program.indexOf('\0') >= 0) {
      fileSetSection.wrong(
          key, "must be the absolute path of a program, or a list of that path and its arguments");
      return List.of();
    }
    programPathsByKey.put(key, Path.of(program));
    if (replicatedOnThisMember) {
      ProgramFile.objection(program)
          .ifPresent(
              why ->
                  warnings.add(
                      FileSetWarning.FILES_PROGRAM.createWarning(
                          "The program in "
                              + fileSetSection.qualifiedName(key)
                              + " cannot be run: "
                              + why)));
    }
    return command;
  }

  private static List<String> readIncludePatterns(ConfigSection fileSetSection) {
    List<String> only = fileSetSection.strings("only", List.of());
    if (fileSetSection.isEmptyList("only")) {
      fileSetSection.wrong("only", "is empty; remove this key to replicate the whole directory");
    } else if (only.size() > MAX_PATTERNS) {
      fileSetSection.wrong("only", "has more than " + MAX_PATTERNS + " patterns");
    }
    for (String each : only) {
      if (each.length() > MAX_PATTERN_LENGTH) {
        fileSetSection.wrong(
            "only", "has a pattern of more than " + MAX_PATTERN_LENGTH + " characters");
      } else if (each.contains(" ")) {
        fileSetSection.wrong(
            "only",
            "has \""
                + each
                + "\" as one pattern: separate patterns with commas, and write ? for a space in a"
                + " name");
      } else if (!each.matches("[^/]+/?") || each.matches("\\.\\.?/?") || each.contains("**")) {
        fileSetSection.wrong(
            "only",
            "has \""
                + each
                + "\": each pattern must match names directly inside the file set's path, such as"
                + " \"haproxy.cfg\" or \"*.map\". A pattern that matches a directory selects"
                + " everything in it");
      }
    }
    return only;
  }

  /**
   * Reads a list of path patterns. Rejects patterns that would match nothing or everything, because
   * such mistakes would go unnoticed.
   *
   * @param verb what the setting does to a matching path, for error messages
   * @param noun what error messages call the replicated directory
   */
  static List<String> readPatterns(
      ConfigSection section, String key, String verb, Path path, String noun) {
    List<String> patterns = section.strings(key, List.of());
    if (patterns.size() > MAX_PATTERNS) {
      section.wrong(key, "has more than " + MAX_PATTERNS + " patterns");
    }
    for (String each : patterns) {
      String what = "has \"" + each + "\"";
      if (each.matches("[*/]*")) {
        section.wrong(key, what + ", which would " + verb + " the whole " + noun);
      } else if (each.contains("**")) {
        section.wrong(
            key,
            what
                + ": ** is not supported; to "
                + verb
                + " a directory and all its contents, write the"
                + " directory's name");
      } else if (path.isAbsolute() && each.startsWith(path + "/")
          || List.of(each.split("/")).contains("..")) {
        section.wrong(
            key,
            what
                + ": write the pattern relative to the "
                + noun
                + "'s path, such as \"cache/\" or"
                + " \"*.state\"");
      } else if (each.length() > MAX_PATTERN_LENGTH) {
        section.wrong(key, "has a pattern of more than " + MAX_PATTERN_LENGTH + " characters");
      }
    }
    return patterns;
  }
}
