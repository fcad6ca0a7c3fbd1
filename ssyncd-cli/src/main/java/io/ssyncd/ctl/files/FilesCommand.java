package io.ssyncd.ctl.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.FileSetText;
import io.ssyncd.ctl.view.FilesDiffText;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements the {@code ssyncdctl files} subcommands, which manage file sets. */
@Command(
    name = "files",
    subcommands = {
      FilesCommand.Status.class,
      FilesCommand.Diff.class,
      FilesCommand.Write.class,
      FilesCommand.History.class,
      FilesCommand.Restore.class,
      FilesCommand.Dismiss.class
    },
    description = "Inspects, publishes and rolls back replicated file sets.")
public final class FilesCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) {
    throw usageError("a subcommand is required: status, diff, write, history, restore or dismiss");
  }

  /** A subcommand whose first argument names the file set. */
  abstract static class OnOneSet extends BaseCommand {
    @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
    String set = "";

    ObjectNode request(String verb) {
      return CliContext.newRequest(verb).put("set", set);
    }
  }

  @Command(
      name = "status",
      description = "Shows whether every member has a file set's current version.",
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files status",
        "  ssyncdctl files status --verify haproxy",
        "",
        "Exit codes: 0 all members are equal; 65 members differ, or no such file set; 75",
        "a member does not respond; 78 no file sets are configured."
      })
  static final class Status extends BaseCommand {

    @Parameters(
        index = "0",
        arity = "0..1",
        paramLabel = "SET",
        description = "The name of the file set (default: all file sets).")
    private Optional<String> set = Optional.empty();

    @Option(
        names = "--verify",
        description = "Make all reachable members read every file again before the comparison.")
    private boolean verify;

    @Override
    protected int run(CliContext context) throws ControlException {
      ObjectNode request = CliContext.newRequest("files-status").put("verify", verify);
      set.ifPresent(name -> request.put("set", name));
      return context.sendAndPrint(
          request,
          "comparing",
          FilesStatusResponse.class,
          result -> FileSetText.formatStatus(result, Instant.now()));
    }
  }

  @Command(
      name = "diff",
      description = {
        "Compares local files with a published version or another member.",
        "A plus marks lines that only this host has, and a minus marks lines that this host lacks."
            + " The content of private files (readable only by their owner) is hidden."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files diff haproxy        show unpublished edits",
        "  ssyncdctl files diff haproxy lb2    compare with the files on lb2",
        "  ssyncdctl files diff haproxy 1042   compare with version 1042",
        "",
        "Exit codes: 0 the files are equal; 65 they differ; 75 the member does not",
        "respond; 77 only root may use --reveal."
      })
  static final class Diff extends OnOneSet {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "MEMBER|VERSION",
        description =
            "The member, or the number of a published version, to compare this host's files with"
                + " (default: the file set's current version).")
    private Optional<String> memberOrVersion = Optional.empty();

    @Option(
        names = "--reveal",
        description = "Also show the content of private files, such as keys. Requires root.")
    private boolean reveal;

    @Override
    protected int run(CliContext context) throws ControlException {
      ObjectNode request = request("files-diff").put("reveal", reveal);
      memberOrVersion.ifPresent(other -> request.put("of", other));
      return context.sendAndPrint(
          request, "comparing", FilesDiffResponse.class, FilesDiffText::format);
    }
  }

  @Command(
      name = "write",
      description = {
        "Publishes this host's copy of a file set to reachable members.",
        "Every member validates the files first. Then the members reload the service that uses the"
            + " files, one member at a time. If one member fails, all roll back. Use this command"
            + " for the first version of a file set. Later edits are published automatically,"
            + " unless the file set has the setting collect = by-hand. Publishing continues if you"
            + " interrupt the command."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files write --dry-run haproxy",
        "  ssyncdctl files write haproxy --note \"new certificate\"",
        "  ssyncdctl files write haproxy --from /srv/haproxy.new",
        "",
        "Exit codes: 0 the files are in use; 65 a member refused the files; 75 there is",
        "no quorum, another version was published first, or a file is still being",
        "written; 77 only root may use --from."
      })
  static final class Write extends OnOneSet {
    @Option(
        names = "--from",
        paramLabel = "DIR",
        description =
            "Publish the files in DIR instead of the file set's own directory. The files in use"
                + " stay unchanged until all members have accepted the new ones.")
    private Optional<Path> from = Optional.empty();

    @Option(
        names = "--note",
        paramLabel = "TEXT",
        description = "A comment that ssyncdctl files history shows for this version.")
    private String note = "";

    @Option(
        names = "--dry-run",
        description = "Make all members check the files, but change nothing.")
    private boolean dryRun;

    @Option(
        names = "--force",
        description = "Publish even if more than half of the files have been deleted.")
    private boolean force;

    @Override
    protected int run(CliContext context) throws ControlException {
      ObjectNode request = request("files-write").put("note", note);
      request.put("dryRun", dryRun).put("force", force);
      from.ifPresent(dir -> request.put("from", dir.toAbsolutePath().normalize().toString()));
      return context.sendAndPrint(
          request,
          "publishing " + set,
          FilesPublishResponse.class,
          FileSetText::formatPublishResult);
    }
  }

  @Command(
      name = "history",
      description = "Lists the versions of a file set with author, time and outcome.",
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files history haproxy",
        "  ssyncdctl files history haproxy certs/shop.pem   list changes to one file",
        "",
        "Exit codes: 0 success; 1 no stored version has the file; 65 no such file set."
      })
  static final class History extends OnOneSet {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "PATH",
        description =
            "List only versions that changed this file or directory. The path is relative to the"
                + " file set's directory.")
    private Optional<String> path = Optional.empty();

    @Override
    protected int run(CliContext context) throws ControlException {
      ObjectNode request = request("files-history");
      path.ifPresent(file -> request.put("path", file));
      return context.sendAndPrint(
          request, "reading versions", FilesHistoryResponse.class, FileSetText::formatHistory);
    }
  }

  @Command(
      name = "restore",
      description = {
        "Rolls a file set back to an earlier version on all members.",
        "Each member validates the restored files and reloads the service that uses them. On a"
            + " terminal, the command asks for confirmation first."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files restore haproxy                restore the previous version",
        "  ssyncdctl files restore haproxy 1042           restore version 1042",
        "  ssyncdctl files restore haproxy --last-known   roll back on this host only",
        "",
        "Exit codes: 0 the files are in use; 65 a member refused the files; 75 there is",
        "no quorum, or another version of the file set was published first."
      })
  static final class Restore extends OnOneSet {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "VERSION",
        description =
            "A version number from ssyncdctl files history (default: the version before the file"
                + " set's current one).")
    private Optional<Long> version = Optional.empty();

    @Option(
        names = "--last-known",
        description =
            "Restore the newest version of the file set that this host has stored, and leave the"
                + " other members unchanged. Works without a quorum.")
    private boolean lastKnown;

    @Option(names = "--yes", description = "Skip the confirmation prompt.")
    private boolean yes;

    @Override
    protected int run(CliContext context) throws ControlException {
      if (lastKnown && version.isPresent()) {
        throw usageError(
            "--last-known restores the newest version of the file set that this host has stored, so"
                + " omit VERSION");
      }
      String versionLabel =
          version.map(number -> "version " + number).orElse("the previous version");
      String question =
          lastKnown
              ? "Replace this host's files of " + set + " with the newest locally stored version?"
              : "Replace the files of " + set + " on all members with " + versionLabel + "?";
      if (!yes && !context.confirm(question, "Cancelled. Nothing was restored.")) {
        return 0;
      }
      ObjectNode request = request("files-restore").put("lastKnown", lastKnown);
      version.ifPresent(number -> request.put("number", number));
      return context.sendAndPrint(
          request,
          "restoring " + set,
          FilesPublishResponse.class,
          FileSetText::formatPublishResult);
    }
  }

  @Command(
      name = "dismiss",
      description = {
        "Clears the files-displaced warning of a file set on all members.",
        "That warning reports local edits that were overwritten and saved as conflict copies. The"
            + " copies stay in .ssyncd/aside. The file set's keep setting decides when ssyncd"
            + " deletes the oldest copies."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl files dismiss haproxy   run after you review the conflict copies",
        "",
        "Exit codes: 0 dismissed, or nothing to dismiss; 65 no such file set; 75 a",
        "member with conflict copies did not respond."
      })
  static final class Dismiss extends BaseCommand {

    @Parameters(index = "0", paramLabel = "SET", description = "The file set.")
    private String set = "";

    @Override
    protected int run(CliContext context) throws ControlException {
      ObjectNode request = CliContext.newRequest("files-dismiss").put("set", set);
      return context.sendAndPrint(
          request,
          "dismissing " + set,
          FilesDismissResponse.class,
          FileSetText::formatDismissResult);
    }
  }
}
