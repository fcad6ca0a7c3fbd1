package io.ssyncd.ctl.snapshot;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.SnapshotResponses.RestoreResponse;
import io.ssyncd.ctl.args.OverrideKindText;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SavedTable;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl snapshot restore}. The whole file is verified before any request is
 * sent to the daemon.
 */
@Command(
    name = "restore",
    description = {
      "Replaces the records on all members with those in a saved file.",
      "Sessions that were used after the file was saved are kept. The leader writes the restored"
          + " records to its proxy and kernel before it resumes replication. On a terminal, the"
          + " command asks for confirmation first.",
      "The overrides of HAProxy's servers and maps stay as they are, unless --include names their"
          + " kind.",
      "With --new-cluster, the command instead prepares this host's stopped daemon to form a new"
          + " cluster from the whole file. Run it with the same file on a majority of the"
          + " configured members, then start their daemons."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl snapshot restore /root/before-the-move",
      "  ssyncdctl snapshot restore /root/survivor --new-cluster",
      "",
      "Exit codes: 0 restored; 65 the file is damaged, too large or from another",
      "cluster; 66 the file cannot be read; 75 no quorum (if it is lost for good, use",
      "--new-cluster); 77 permission denied. With --new-cluster: 73 the data directory",
      "cannot be written; 75 the daemon is running; 78 the configuration does not",
      "allow the restore."
    })
final class SnapshotRestoreCommand extends BaseCommand {
  private static final String CONFIG = "/etc/ssyncd/ssyncd.conf";

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "A file created by ssyncdctl snapshot save.")
  private Path file = Path.of("");

  @Option(
      names = "--force",
      description = "Restore even if the file comes from a cluster with a different name.")
  private boolean force;

  @Option(
      names = "--include",
      paramLabel = "KIND",
      split = ",",
      description = "Also restore these overrides: ${bundle:overrideChoices}.")
  private List<String> include = List.of();

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Option(
      names = "--new-cluster",
      description = "Move this host's Raft log aside, and form a new cluster at the next start.")
  private boolean newCluster;

  @Option(
      names = {"-c", "--config"},
      paramLabel = "FILE",
      description = "With --new-cluster, the daemon's configuration (default: " + CONFIG + ").")
  private @Nullable Path config;

  @Override
  protected int run(CliContext context) throws ControlException {
    if (config != null && !newCluster) {
      throw usageError("--config requires --new-cluster");
    }
    List<Kind> included = include.stream().map(this::parseOverrideKind).toList();
    SavedSnapshotFile verified = SavedSnapshotFile.read(file, record -> {});
    if (newCluster) {
      return new NewClusterRestore(file, verified, config == null ? Path.of(CONFIG) : config)
          .run(context, force, yes);
    }
    SavedTable saved = verified.header();
    long records = saved.records() - RestoreResponse.countSkippedOverrides(saved, included);
    String question =
        "Replace all records in the cluster with the "
            + records
            + " records saved at "
            + Instant.ofEpochMilli(saved.savedAtMs())
            + " from cluster "
            + saved.cluster()
            + (included.isEmpty()
                ? ", but keep the current overrides?"
                : ", including " + String.join(" and ", include) + " overrides?");
    if (!yes && !context.confirm(question, "Cancelled. Nothing was restored.")) {
      return 0;
    }
    ObjectNode request = CliContext.newRequest("snapshot-restore").put("otherCluster", force);
    included.forEach(kind -> request.withArray("include").add(kind.word()));
    DaemonResponse response = context.upload(request, file, "restoring " + records + " records");
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else {
      RestoreResponse restored = response.as(RestoreResponse.class);
      context.printNotice(
          "restored "
              + SavedSnapshotFile.summarizeSnapshot(
                  restored.header(), kind -> !kind.isOverride() || included.contains(kind))
              + "; records kept because they are newer than the file: "
              + restored.kept());
      if (restored.skipped() > 0) {
        context.printNotice(
            "overrides in the file that were skipped because --include does not name their"
                + " kind: "
                + restored.skipped());
      }
    }
    return response.exitCode();
  }

  private Kind parseOverrideKind(String word) {
    return Arrays.stream(Kind.values())
        .filter(kind -> kind.isOverride() && kind.word().equalsIgnoreCase(word))
        .findFirst()
        .orElseThrow(
            () ->
                usageError("--include takes " + OverrideKindText.alternatives() + ", not " + word));
  }
}
