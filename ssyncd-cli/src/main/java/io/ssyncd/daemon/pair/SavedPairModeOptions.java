package io.ssyncd.daemon.pair;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.internal.ConfigFileParser;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.internal.Identity;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The command-line options of earlier starts in pair mode (two members without a configuration
 * file). They are saved because a failover script restarts the daemon with only {@code ssyncd -d -M
 * -p 9999}, and does not repeat the other options. They are stored in the data directory, in a file
 * named "pair".
 *
 * <p>The file's first line is the checksum of the rest. Releases before 2.0.0 start the file with a
 * comment instead. They ignore the keys that they do not know, and drop them at their next start.
 *
 * @param master the master's last address, as {@code host:port}
 * @param bind this member's address, if one was given
 * @param keyFile the file with the key that both members share
 * @param insecure whether the operator chose to run without a key
 * @param poundConfig the path pattern of each farm's pound.cfg
 * @param poundSockets the directory of Pound's sockets
 * @param members the members that the master reported when this member joined
 * @param identities the names that the file "identity" may contain, or empty if none were recorded.
 *     That file has no room for a checksum. It is written after this one, so a start that changes
 *     the names records both the old and the new ones.
 */
record SavedPairModeOptions(
    Optional<String> master,
    Optional<String> bind,
    Optional<Path> keyFile,
    boolean insecure,
    Optional<String> poundConfig,
    Optional<Path> poundSockets,
    SortedMap<String, MemberAddress> members,
    List<String> identities) {
  private static final int MAX_BYTES = 64 * 1024;

  SavedPairModeOptions {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    identities = List.copyOf(identities);
  }

  /** Returns a copy for the start of a member with these names and peers. */
  SavedPairModeOptions withCluster(Identity next, SortedMap<String, MemberAddress> newMembers) {
    List<String> names =
        Stream.concat(identities.stream(), Stream.of(next.text())).distinct().toList();
    return new SavedPairModeOptions(
        master, bind, keyFile, insecure, poundConfig, poundSockets, newMembers, names);
  }

  private static Path optionsFilePath(Path directory) {
    return directory.resolve("pair");
  }

  /**
   * Returns whether the data directory contains saved command-line options. If so, the directory
   * belongs to a member in pair mode (two members without a configuration file).
   */
  static boolean existsIn(Path directory) {
    return Files.exists(optionsFilePath(directory));
  }

  /** Reads the saved options, which are all unset if the file does not exist. */
  static SavedPairModeOptions read(Path directory) throws PairModeStartupException {
    Path file = optionsFilePath(directory);
    try {
      if (Files.size(file) > MAX_BYTES) {
        throw new PairModeStartupException(
            ExitCode.CONFIGURATION,
            "The file "
                + file
                + " is too large to be the saved options of pair mode. Delete it, and start ssyncd"
                + " with all options again.");
      }
      verifyChecksum(Files.readString(file));
      return fromConfig(ConfigFileParser.resolveSubstitutions(ConfigFileParser.parse(file), file));
    } catch (NoSuchFileException e) {
      return fromConfig(ConfigFactory.empty());
    } catch (IOException | SettingsException | ConfigException | IllegalArgumentException e) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION,
          "Cannot read the saved options of pair mode in "
              + file
              + ": "
              + ErrorText.describe(e)
              + ". Delete the file, and start ssyncd with all options again.",
          e);
    }
  }

  private static void verifyChecksum(String content) throws IOException {
    if (!content.startsWith("# ")
        && !content.equals(withChecksum(content.substring(content.indexOf('\n') + 1)))) {
      throw new IOException("the file is damaged, because its checksum is wrong");
    }
  }

  private static String withChecksum(String text) {
    return "checksum = \"%08x\"\n%s"
        .formatted(Checksums.crc32c(text.getBytes(StandardCharsets.UTF_8)), text);
  }

  private static SavedPairModeOptions fromConfig(Config saved) {
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    if (saved.hasPath("members")) {
      for (String name : saved.getObject("members").keySet()) {
        String text = saved.getString("members." + ConfigUtil.quoteString(name));
        HostPort at =
            HostPort.parse(text, 1)
                .orElseThrow(() -> new IllegalArgumentException("invalid member address " + text));
        members.put(name, new MemberAddress(at.host(), at.port()));
      }
    }
    Function<String, Optional<String>> value =
        key -> saved.hasPath(key) ? Optional.of(saved.getString(key)) : Optional.empty();
    return new SavedPairModeOptions(
        value.apply("master"),
        value.apply("bind"),
        value.apply("key-file").map(Path::of),
        saved.hasPath("insecure") && saved.getBoolean("insecure"),
        value.apply("pound-config"),
        value.apply("pound-sockets").map(Path::of),
        members,
        saved.hasPath("identities") ? saved.getStringList("identities") : List.of());
  }

  /** Atomically replaces the saved options in the data directory. */
  void write(Path directory) throws PairModeStartupException {
    StringBuilder text =
        new StringBuilder("# Saved options of pair mode. ssyncd overwrites this file.\n");
    appendSetting(text, "master", master);
    appendSetting(text, "bind", bind);
    appendSetting(text, "key-file", keyFile.map(Path::toString));
    appendSetting(text, "insecure", insecure ? Optional.of("true") : Optional.empty());
    appendSetting(text, "pound-config", poundConfig);
    appendSetting(text, "pound-sockets", poundSockets.map(Path::toString));
    for (Map.Entry<String, MemberAddress> member : members.entrySet()) {
      appendSetting(
          text,
          "members." + ConfigUtil.quoteString(member.getKey()),
          Optional.of(member.getValue().text()));
    }
    text.append(
        identities.stream()
            .map(ConfigUtil::quoteString)
            .collect(Collectors.joining(", ", "identities = [", "]\n")));
    String content = withChecksum(text.toString());
    Path file = optionsFilePath(directory);
    Path next = file.resolveSibling("pair.next");
    try {
      if (Files.exists(file) && Files.readString(file).equals(content)) {
        return;
      }
      OwnFiles.makeDirectory(directory);
      AtomicFile.replace(
          file,
          next,
          content.getBytes(StandardCharsets.UTF_8),
          AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
    } catch (IOException e) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION,
          "Cannot save the options of pair mode to " + file + ": " + ErrorText.describe(e),
          e);
    }
  }

  private static void appendSetting(StringBuilder text, String key, Optional<String> value) {
    value.ifPresent(
        words -> text.append(key).append(" = ").append(ConfigUtil.quoteString(words)).append('\n'));
  }
}
