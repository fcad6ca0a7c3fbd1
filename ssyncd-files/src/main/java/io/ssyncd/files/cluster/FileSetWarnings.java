package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.FileSetWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.node.warning.WarningType;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Builds the operator warnings for one file set. The warning codes are stable. */
final class FileSetWarnings {
  private final LocalFileSets sets;
  private final FileSetWorker worker;
  private final FileSet set;
  private final List<Warning> all = new ArrayList<>();

  private FileSetWarnings(LocalFileSets sets, FileSetWorker worker) {
    this.sets = sets;
    this.worker = worker;
    this.set = worker.localDirectory().fileSetConfig();
  }

  static List<Warning> collectWarningsForLocalFileSet(LocalFileSets sets, FileSetWorker worker) {
    FileSetWarnings warnings = new FileSetWarnings(sets, worker);
    warnings.addWarningsFromMemberReports();
    warnings.addWarningsAboutThisMember();
    return warnings.all;
  }

  /**
   * Returns the file set's warnings that every member shows, including witnesses and members that
   * do not hold the file set.
   */
  static List<Warning> clusterWideWarnings(LocalFileSets sets, String set) {
    List<Warning> all = new ArrayList<>();
    FileSetVersionHistory versions = sets.sharedDependencies().table().historyOf(set);
    // Find out whether any member has ever installed this file set. The version history alone is
    // not enough, because it is incomplete until the Raft log has been replayed after a restart.
    // The loop below therefore also checks the members' reports.
    boolean started = versions.current() != null;
    for (ClusterLink.Member member : sets.sharedDependencies().link().members()) {
      FileSetMemberState state = sets.peerStates().stateOf(member, set);
      if (state != null) {
        started |= state.liveVersion() != 0;
        all.addAll(conflictCopyWarnings(set, member.name(), state.conflictCopies()));
        if (!member.self() && member.reachable() && !state.unreplicatedFilesText().isEmpty()) {
          String text =
              "some files on "
                  + member.name()
                  + " are not replicated: "
                  + state.unreplicatedFilesText().replaceAll("\\p{Cc}", "?");
          all.add(
              WarningField.MEMBER.addToWarningIfAbsent(
                  createWarning(FileSetWarning.FILES_WITHHELD, set, text), member.name()));
        }
      }
    }
    FileSetVersion restored = versions.lastRestoredVersion();
    if (restored != null && versions.current() == null) {
      String text =
          ("no files are replicated, because the cluster was restored from a backup. Run ssyncdctl"
                  + " files write %s on the member with the correct files, or ssyncdctl files"
                  + " restore %s %d to return to the backup's version")
              .formatted(set, set, restored.number());
      all.add(createWarning(FileSetWarning.FILES_NOT_STARTED, set, text));
    } else if (!started) {
      all.add(
          createWarning(
              FileSetWarning.FILES_NOT_STARTED,
              set,
              "no version has been published yet, so no files are replicated"));
    }
    return all;
  }

  private static List<Warning> conflictCopyWarnings(
      String set, String member, ConflictCopyReport report) {
    List<String> lines = new ArrayList<>(report.newestCopyDescriptions());
    if (report.count() > lines.size()) {
      lines.add(
          (report.count() - lines.size())
              + " older edits were also overwritten. Their conflict copies are in .ssyncd/aside");
    }
    return lines.stream()
        .map(
            line ->
                createWarning(FileSetWarning.FILES_DISPLACED, set, "on " + member + ", " + line))
        .map(warning -> WarningField.MEMBER.addToWarningIfAbsent(warning, member))
        .toList();
  }

  private void addWarning(WarningType warningType, String text) {
    all.add(createWarning(warningType, set.name(), text));
  }

  private void addLagWarning(ClusterLink.Member member, String text) {
    Warning warning = createWarning(FileSetWarning.FILES_BEHIND, set.name(), member.name() + text);
    all.add(WarningField.MEMBER.addToWarningIfAbsent(warning, member.name()));
  }

  private static Warning createWarning(WarningType warningType, String set, String text) {
    return warningType.createWarning(
        "file set " + set + ": " + text,
        WarningField.SUBJECT.withValue(WarningSubjectNames.subjectForFileSet(set)));
  }

  private void addWarningsFromMemberReports() {
    FileSetVersion current = sets.sharedDependencies().table().historyOf(set.name()).current();
    List<ClusterLink.Member> members = sets.peerStates().membersAssignedToFileSet(set);
    List<String> copies = new ArrayList<>();
    SortedMap<String, String> others = new TreeMap<>();
    membersWithoutFileSetReplication()
        .forEach(member -> others.put(member, "has no files section in its configuration"));
    for (ClusterLink.Member member : members) {
      FileSetMemberState state = sets.peerStates().stateOf(member, set.name());
      if (state == null) {
        if (sets.peerStates().hasReported(member)) {
          others.putIfAbsent(member.name(), "does not have this file set in its configuration");
        }
        continue;
      }
      FileSetSettingsDigest own = worker.stateReportedToPeers().settingsDigest();
      List<String> keys = own.namesOfDifferingSettings(state.settingsDigest());
      if (!member.self() && own.usesSamePhysicalDirectoryAs(state.settingsDigest())) {
        others.put(
            member.name(), "shares one directory with this member, so it holds no separate copy");
      } else if (!keys.isEmpty()) {
        others.put(member.name(), "has a different setting for " + String.join(", ", keys));
      }
      if (current != null && state.liveVersion() == current.number()) {
        copies.add(member.name());
        if (state.reloadProgress().isRefused(current.number())) {
          addLagWarning(
              member,
              " has the current version, but its service failed to reload: "
                  + state.reloadProgress().reason());
        }
      } else if (current != null && state.isBlockedFromApplyingVersions()) {
        addLagWarning(member, " does not have the current version: " + state.problem());
      } else if (state.liveVersion() != 0 && state.isBlockedFromApplyingVersions()) {
        addLagWarning(member, ": " + state.problem());
      }
    }
    String original = worker.topDirectoryGuard().failedOriginal();
    if (original != null) {
      others.putIfAbsent(
          original, "restricts the directory in a way that this member cannot apply (see its log)");
    }
    if (!others.isEmpty()) {
      addWarning(
          FileSetWarning.FILES_DIFFER,
          others.entrySet().stream()
              .map(each -> each.getKey() + " " + each.getValue())
              .collect(Collectors.joining("; ")));
    }
    // Warn if only one member has the current version. Do not warn until the rollout has succeeded,
    // because members install the version one at a time during a rollout.
    boolean proven = current != null && current.state() == FileSetVersion.RolloutState.PROVEN;
    if (proven && members.size() > 1 && copies.size() == 1) {
      addWarning(
          FileSetWarning.FILES_ONE_COPY,
          "only "
              + copies.get(0)
              + " has the current version. Bring another member of the file set back online");
    }
  }

  /**
   * Returns the reachable members, including witnesses, that have no {@code files} section. They
   * block the cluster's first version.
   */
  private List<String> membersWithoutFileSetReplication() {
    ClusterLink link = sets.sharedDependencies().link();
    Set<String> with = link.notices().keySet();
    return link.members().stream()
        .filter(member -> !member.self() && member.reachable() && !with.contains(member.name()))
        .map(ClusterLink.Member::name)
        .toList();
  }

  private void addWarningsAboutThisMember() {
    List<Path> conflictCopyDirectories = worker.conflictDirectories();
    if (!conflictCopyDirectories.isEmpty()) {
      addWarning(
          FileSetWarning.FILES_ASIDE,
          "this member keeps conflict copies of overwritten local edits in "
              + conflictCopyDirectories.get(0)
              + (conflictCopyDirectories.size() > 1
                  ? " and " + (conflictCopyDirectories.size() - 1) + " other directories"
                  : ""));
    }
    if (!worker.localDirectory().receivesFileChangeEvents() && !worker.isDirectoryMissing()) {
      addWarning(
          FileSetWarning.FILES_UNWATCHED,
          "the inotify watch limit is reached, so edits are detected late. Raise"
              + " fs.inotify.max_user_watches");
    }
    List<UnpublishablePath> withheld = worker.localDirectory().pathsWithheldFromPublishing();
    if (!withheld.isEmpty()) {
      addWarning(
          FileSetWarning.FILES_WITHHELD,
          "some files on this member are not replicated: " + UnpublishablePath.describe(withheld));
    }
    String unpublished = worker.localEditPublisher().describeUnpublishedEdits();
    if (!worker.scanError().isEmpty()) {
      addWarning(
          worker.isDirectoryMissing()
              ? FileSetWarning.FILES_SHRUNK
              : FileSetWarning.FILES_UNPUBLISHED,
          worker.scanError());
    } else if (worker.localEditPublisher().publishRefusalReason()
        == FileSetRefusedException.RefusalReason.SHRUNK) {
      addWarning(FileSetWarning.FILES_SHRUNK, unpublished);
    } else if (!unpublished.isEmpty()) {
      addWarning(FileSetWarning.FILES_UNPUBLISHED, unpublished);
    }
  }
}
