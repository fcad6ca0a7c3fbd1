package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.ChecksumAttribute;
import io.ssyncd.log.file.OwnFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small properties file with this member's state for one file set, such as the version that the
 * service last reloaded. The state must survive a restart. If the file is lost, the service is
 * reloaded once more than necessary. Not thread-safe.
 */
final class FileSetStateFile {
  private static final Logger log = LoggerFactory.getLogger(FileSetStateFile.class);

  private static final String RELOADED = "reloaded";
  private static final String AGREED = "agreed.";
  private static final String UNPROVEN = "unproven";
  private static final String PROPOSALS = "proposals";
  private static final String MANIFEST = "manifest.";

  private final Path file;
  private Properties properties = new Properties();

  /** Loads the state from the file. The state is empty if the file is missing or unreadable. */
  FileSetStateFile(Path file) {
    this.file = file;
    if (Files.exists(file)) {
      try (InputStream in = new ByteArrayInputStream(ChecksumAttribute.readVerified(file))) {
        properties.load(in);
      } catch (IOException | IllegalArgumentException e) {
        log.warn("Cannot read the file set state in {}. Continuing with an empty state.", file, e);
        properties = new Properties();
      }
    }
  }

  /** Returns the version that the service last reloaded, or 0 if it is unknown. */
  long lastReloadedVersion() {
    return readLong(RELOADED);
  }

  void saveLastReloadedVersion(long version) throws IOException {
    save(RELOADED, Long.toString(version));
  }

  /**
   * Returns the last version that contains this member's edits and whose rollout is not yet known
   * to have succeeded, or 0 if there is none.
   */
  long unconfirmedVersionWithLocalEdits() {
    return readLong(UNPROVEN);
  }

  void setUnconfirmedVersionWithLocalEdits(long version) throws IOException {
    if (version != unconfirmedVersionWithLocalEdits()) {
      save(UNPROVEN, Long.toString(version));
    }
  }

  /**
   * Returns the manifest hash of a file set version, or null if it is not stored. This file stores
   * the hashes of the last two installed versions, because the cluster may delete a version from
   * its history while this member is offline.
   */
  @Nullable Hash manifestHashOf(long version) {
    String hash = properties.getProperty(MANIFEST + version);
    return hash == null ? null : Hash.parse(hash);
  }

  /**
   * Stores the manifest hash of {@code nextVersion} on disk. Call this before installing that
   * version. Keeps the hash of {@code installedVersion}, and discards the hashes of all other
   * versions.
   */
  void saveManifestHashBeforeInstall(long installedVersion, long nextVersion, Hash nextManifestHash)
      throws IOException {
    Properties next = copyProperties();
    next.keySet()
        .removeIf(
            name ->
                name.toString().startsWith(MANIFEST) && !name.equals(MANIFEST + installedVersion));
    next.setProperty(MANIFEST + nextVersion, nextManifestHash.toString());
    write(next);
  }

  /**
   * Returns the file set versions that this member has proposed from its own directory and whose
   * rollout result it has not handled yet, oldest first.
   */
  List<LocallyPublishedVersionTracker.VersionProposal> pendingVersionProposals() {
    String[] words = properties.getProperty(PROPOSALS, "").split(" ", -1);
    List<LocallyPublishedVersionTracker.VersionProposal> all = new ArrayList<>();
    try {
      for (int at = 0; at + 2 < words.length; at += 3) {
        Hash manifest = Hash.parse(words[at + 2]);
        all.add(
            new LocallyPublishedVersionTracker.VersionProposal(
                Long.parseLong(words[at]), Long.parseLong(words[at + 1]), manifest));
      }
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring the damaged list of proposed versions in {}.", file, e);
      properties.remove(PROPOSALS);
      return List.of();
    }
    return all;
  }

  void savePendingVersionProposals(
      List<LocallyPublishedVersionTracker.VersionProposal> newProposals) throws IOException {
    if (!newProposals.equals(pendingVersionProposals())) {
      save(
          PROPOSALS,
          newProposals.stream()
              .map(
                  each ->
                      each.precedingVersion()
                          + " "
                          + each.installedVersion()
                          + " "
                          + each.manifest())
              .collect(Collectors.joining(" ")));
    }
  }

  /**
   * Returns the members whose {@code exclude} and {@code only} settings had the hash {@code
   * fileFilterHash} when they last reported their state. See {@link FileFilterConsistencyCheck}.
   */
  Set<String> membersWithSameFileFilters(int fileFilterHash) {
    return properties.stringPropertyNames().stream()
        .filter(
            key ->
                key.startsWith(AGREED)
                    && properties.getProperty(key).equals(Integer.toString(fileFilterHash)))
        .map(key -> key.substring(AGREED.length()))
        .collect(Collectors.toSet());
  }

  void saveMembersWithSameFileFilters(int fileFilterHash, Set<String> members) throws IOException {
    Properties next = copyProperties();
    next.keySet().removeIf(key -> key.toString().startsWith(AGREED));
    members.forEach(member -> next.setProperty(AGREED + member, Integer.toString(fileFilterHash)));
    write(next);
  }

  private long readLong(String propertyName) {
    try {
      return Long.parseLong(properties.getProperty(propertyName, "0"));
    } catch (NumberFormatException e) {
      log.warn(
          "The state file {} has the invalid value {} for {}. The value is ignored.",
          file,
          properties.getProperty(propertyName),
          propertyName);
      return 0;
    }
  }

  private void save(String name, String value) throws IOException {
    Properties next = copyProperties();
    next.setProperty(name, value);
    write(next);
  }

  private Properties copyProperties() {
    Properties copy = new Properties();
    copy.putAll(properties);
    return copy;
  }

  /**
   * Replaces the file atomically. The in-memory state changes only after a successful write, so a
   * failed update is retried.
   */
  private void write(Properties newProperties) throws IOException {
    if (newProperties.equals(properties)) {
      return;
    }
    OwnFiles.makeDirectory(Objects.requireNonNull(file.getParent()));
    Path next = file.resolveSibling(file.getFileName() + ".new");
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    newProperties.store(bytes, null);
    AtomicFile.replace(file, next, bytes.toByteArray(), AtomicFile.FsyncMode.CONTENT);
    ChecksumAttribute.store(file, bytes.toByteArray());
    properties = newProperties;
  }
}
