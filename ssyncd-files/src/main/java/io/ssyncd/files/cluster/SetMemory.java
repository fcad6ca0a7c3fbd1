package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What this host has to know of a set after a restart, beside its tree: a small file. Without it
 * the service reads its files once more than it had to. Used by one thread.
 */
final class SetMemory {
  private static final Logger log = LoggerFactory.getLogger(SetMemory.class);

  private static final String RELOADED = "reloaded";
  private static final String AGREED = "agreed.";
  private static final String UNPROVEN = "unproven";
  private static final String PROPOSALS = "proposals";
  private static final String MANIFEST = "manifest.";

  private final Path file;
  private Properties lines = new Properties();

  /** As that file has it, if it is there. */
  SetMemory(Path file) {
    this.file = file;
    if (Files.exists(file)) {
      try (InputStream in = Files.newInputStream(file)) {
        lines.load(in);
      } catch (IOException | IllegalArgumentException e) {
        log.warn("Cannot read the file set state in {}. Continuing with an empty state.", file, e);
        lines = new Properties();
      }
    }
  }

  /** The version that the service has read last; 0 if that is not known. */
  long reloaded() {
    return number(RELOADED);
  }

  void reloaded(long version) throws IOException {
    Properties next = copy();
    next.setProperty(RELOADED, Long.toString(version));
    write(next);
  }

  /** The last version with this member's edits, until it is known to be proven; otherwise 0. */
  long unproven() {
    return number(UNPROVEN);
  }

  void unproven(long version) throws IOException {
    if (version != unproven()) {
      Properties next = copy();
      next.setProperty(UNPROVEN, Long.toString(version));
      write(next);
    }
  }

  /**
   * The manifest of a version that this host held or was about to hold last; null of another one.
   * The cluster may have forgotten it while this host was away.
   */
  @Nullable Hash manifest(long version) {
    String hash = lines.getProperty(MANIFEST + version);
    return hash == null ? null : new Hash(Bytes.of(HexFormat.of().parseHex(hash)));
  }

  /** Before one version takes the place of another, which alone is remembered beside it. */
  void switching(long from, long to, Hash manifest) throws IOException {
    Properties next = copy();
    next.keySet()
        .removeIf(name -> name.toString().startsWith(MANIFEST) && !name.equals(MANIFEST + from));
    next.setProperty(MANIFEST + to, manifest.toString());
    write(next);
  }

  /** Returns the proposals that {@link OwnVersions} tracks, the oldest first. */
  List<OwnVersions.Proposal> proposals() {
    String[] words = lines.getProperty(PROPOSALS, "").split(" ", -1);
    List<OwnVersions.Proposal> all = new ArrayList<>();
    try {
      for (int at = 0; at + 2 < words.length; at += 3) {
        Hash manifest = new Hash(Bytes.of(HexFormat.of().parseHex(words[at + 2])));
        all.add(
            new OwnVersions.Proposal(
                Long.parseLong(words[at]), Long.parseLong(words[at + 1]), manifest));
      }
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring the damaged list of proposed versions in {}.", file, e);
      lines.remove(PROPOSALS);
      return List.of();
    }
    return all;
  }

  void proposals(List<OwnVersions.Proposal> all) throws IOException {
    if (!all.equals(proposals())) {
      Properties next = copy();
      next.setProperty(
          PROPOSALS,
          all.stream()
              .map(each -> each.after() + " " + each.held() + " " + each.manifest())
              .collect(Collectors.joining(" ")));
      write(next);
    }
  }

  /** Returns the members that last reported this selection: see {@link Agreement}. */
  Set<String> agreed(int selection) {
    return lines.stringPropertyNames().stream()
        .filter(
            key ->
                key.startsWith(AGREED)
                    && lines.getProperty(key).equals(Integer.toString(selection)))
        .map(key -> key.substring(AGREED.length()))
        .collect(Collectors.toSet());
  }

  void agreed(int selection, Set<String> members) throws IOException {
    Properties next = copy();
    next.keySet().removeIf(key -> key.toString().startsWith(AGREED));
    members.forEach(member -> next.setProperty(AGREED + member, Integer.toString(selection)));
    write(next);
  }

  private long number(String name) {
    try {
      return Long.parseLong(lines.getProperty(name, "0"));
    } catch (NumberFormatException e) {
      log.warn(
          "The state file {} has the invalid value {} for {}. The value is ignored.",
          file,
          lines.getProperty(name),
          name);
      return 0;
    }
  }

  private Properties copy() {
    Properties copy = new Properties();
    copy.putAll(lines);
    return copy;
  }

  /** What could not be written is not remembered: it is tried again. */
  private void write(Properties all) throws IOException {
    if (all.equals(lines)) {
      return;
    }
    OwnFiles.makeDirectory(Objects.requireNonNull(file.getParent()));
    Path next = file.resolveSibling(file.getFileName() + ".new");
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    all.store(bytes, null);
    AtomicFile.replace(file, next, bytes.toByteArray(), AtomicFile.Sync.CONTENT);
    lines = all;
  }
}
