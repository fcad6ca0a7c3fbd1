package io.ssyncd.daemon.check;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.DirectoryWarning;
import io.ssyncd.session.Feed;
import io.ssyncd.sink.nft.NftEndpoints;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/** Finds settings that are valid but cannot work on this host. The check is read-only. */
public final class HostRequirementsCheck {
  private final Settings settings;
  private final LogConfig log;
  private final MemberAddressCheck addresses;

  /** Creates the check and resolves the members' host names, which blocks for up to two seconds. */
  public HostRequirementsCheck(Settings settings) {
    this.settings = settings;
    this.log = settings.node().log();
    this.addresses = new MemberAddressCheck(log);
  }

  /**
   * Returns a warning for each setting that cannot work on this host, and a {@code not-checked}
   * warning for each check that could not run.
   */
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>(addresses.warnings());
    for (EndpointFactory kind : settings.kinds()) {
      if (configuredFarmsAndTables().stream().anyMatch(feed -> feed.kind().equals(kind.kind()))) {
        all.addAll(kind.findMissingHostPrerequisites());
      }
    }
    for (DirectoryConfig each : settings.localDirectories()) {
      if (!Files.isWritable(each.path())) {
        all.add(
            DirectoryWarning.DIRECTORY_UNUSABLE.createWarning(
                "Shared directory %s cannot be replicated, because %s %s. Create or mount it, list it in ReadWritePaths of the systemd drop-in deploy/systemd/directories.conf, and restart the daemon."
                    .formatted(
                        each.name(),
                        each.path(),
                        Files.exists(each.path())
                            ? "is read-only for this process"
                            : "does not exist or is hidden from this process")));
      }
    }
    return all;
  }

  public String summarizeConfiguration() {
    List<String> subjects = new ArrayList<>();
    configuredFarmsAndTables().forEach(feed -> subjects.add(describeRecordSource(feed)));
    boolean witness = log.self().witness();
    for (FileSet set : settings.files().orElse(List.of())) {
      if (set.isReplicatedTo(log.member(), witness)) {
        subjects.add("file set " + set.name());
      }
    }
    settings.localDirectories().forEach(each -> subjects.add("shared directory " + each.name()));
    List<String> portUsers = new ArrayList<>();
    boolean datasets = !witness && settings.data().filter(d -> !d.sets().isEmpty()).isPresent();
    String listens = addresses.describeListenAddress();
    if (datasets) {
      settings.data().orElseThrow().sets().forEach(set -> subjects.add("dataset " + set.name()));
      portUsers.add("datasets");
    }
    if (!settings.localDirectories().isEmpty()) {
      portUsers.add("shared directories");
    }
    if (!portUsers.isEmpty()) {
      listens += ", and on port " + settings.dataPort() + " for " + String.join(" and ", portUsers);
    }
    String role;
    if (subjects.isEmpty()) {
      role =
          witness
              ? "is a witness and only votes"
              : "has nothing to replicate in this configuration";
    } else {
      role = (witness ? "is a witness and " : "") + "will replicate " + String.join(", ", subjects);
    }
    return "%s %s. It listens on %s.".formatted(log.member(), role, listens);
  }

  /**
   * Returns the configured farms, tables and maps. Returns an empty list on a witness (a member
   * that only votes), even if the witness uses the same configuration file as the load balancers.
   */
  private List<Feed> configuredFarmsAndTables() {
    return log.self().witness() ? List.of() : List.copyOf(settings.node().feeds());
  }

  private String describeRecordSource(Feed feed) {
    if (feed.equals(Feed.RECENT)) {
      return "xt_recent tables";
    }
    NftEndpoints nft = settings.kind(NftEndpoints.class);
    if (feed.kind().equals(nft.kind())) {
      return "nftables maps (" + nft.config().maps() + ")";
    }
    return feed.kind().word() + (feed.kind().isProxy() ? " farm " + feed.name() : " records");
  }
}
