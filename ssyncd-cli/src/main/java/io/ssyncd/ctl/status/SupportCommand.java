package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.Version;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TerminalProgressLine;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingCatalog;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl support}, which builds an archive for a bug report. Collection
 * failures are noted in the archive, so the command also works without a running daemon.
 */
@Command(
    name = "support",
    description = "Collects configuration, status and logs for a bug report.",
    footer = {
      "",
      "The zip archive also contains metrics, software versions and kernel settings.",
      "It contains the names and addresses of hosts, farms and backends. It contains",
      "only settings and status fields that are listed as public, and no session",
      "keys, client addresses, or arguments and output of your commands.",
      "",
      "Examples:",
      "  ssyncdctl support   create ./ssyncd-support-TIME.zip",
      "  ssyncdctl support /tmp/lb1.zip",
      "",
      "Exit codes: 0 created; 73 the file already exists or cannot be created."
    })
public final class SupportCommand extends BaseCommand {
  private static final int METRICS_TIMEOUT_MS = 10_000;

  /**
   * Matches the start of private text that has no {@linkplain ClientDataRedactor marker}: records
   * and the output of hooks in the log of release 1.0.0, and the errors after a file's name and
   * line number, which a daemon prints if it cannot start.
   */
  private static final Pattern UNMARKED_PRIVATE_TEXT =
      Pattern.compile(
          "(for example: |cannot have \\d+ elements: |Hooks: hook \\S+: "
              + "|(?:/[^\\s:/]*[a-zA-Z]|\\.conf):\\d+: ).*",
          Pattern.DOTALL);

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "FILE",
      description = "The archive to create (default: ssyncd-support-TIME.zip).")
  private @Nullable Path file;

  @Option(
      names = {"-c", "--config"},
      paramLabel = "FILE",
      defaultValue = "/etc/ssyncd/ssyncd.conf",
      description = "The daemon's configuration file (default: ${DEFAULT-VALUE}).")
  private Path config = Path.of("");

  @Option(
      names = "--log-file",
      paramLabel = "FILE",
      defaultValue = "/var/log/ssyncd/ssyncd.log",
      description =
          "The daemon's log file, included in addition to the journal if it exists (default:"
              + " ${DEFAULT-VALUE}).")
  private Path logFile = Path.of("");

  /**
   * @param missing why each missing entry of the archive could not be collected
   */
  public record Result(int version, String file, Map<String, String> missing) {}

  @Override
  protected int run(CliContext context) throws ControlException {
    Path target = file == null ? Path.of("ssyncd-support-" + fileNameTimestamp() + ".zip") : file;
    Result result;
    boolean archiveCreated = false;
    try (SupportArchive archive = new SupportArchive(target);
        TerminalProgressLine progress = context.startProgress("collecting")) {
      archiveCreated = true;
      progress.setDetail("configuration");
      archive.add("configuration.txt", this::collectConfiguration);
      progress.setDetail("status and metrics");
      archive.add("status.json", () -> collectStatus(context));
      archive.add("metrics.txt", this::collectMetrics);
      progress.setDetail("logs");
      archive.add("journal.txt", SupportCommand::collectJournal);
      if (Files.exists(logFile)) {
        archive.add("log.txt", () -> redact(HostDiagnostics.readTail(logFile)));
      }
      progress.setDetail("versions and kernel settings");
      archive.add(
          "versions.txt",
          () -> new Version().getVersion()[0] + "\n" + HostDiagnostics.readSoftwareVersions());
      archive.add("kernel.txt", HostDiagnostics::readKernelSettings);
      archive.add("units.txt", SupportCommand::collectSystemdUnits);
      result = new Result(1, target.toString(), archive.collectionErrorsByArchiveEntry());
    } catch (FileAlreadyExistsException e) {
      throw new ControlException(
          ExitCode.CANNOT_CREATE, "cannot-create", target + " already exists.");
    } catch (IOException e) {
      String cleanupNote = archiveCreated ? tryDeletePartialArchive(target) : "";
      throw new ControlException(
          ExitCode.CANNOT_CREATE,
          "cannot-create",
          "Cannot create " + target + ": " + ErrorText.reason(e) + "." + cleanupNote);
    }
    return context.printResponse(
        new DaemonResponse(ExitCode.OK, ResponseJson.write(result)),
        Result.class,
        SupportCommand::formatResult);
  }

  /**
   * Deletes a partly written archive, because an existing file would make the next attempt fail.
   * Returns an empty string on success, or else a sentence to append to the error message.
   */
  private static String tryDeletePartialArchive(Path target) {
    try {
      Files.deleteIfExists(target);
      return "";
    } catch (IOException e) {
      return " The incomplete file could not be removed.";
    }
  }

  private static String fileNameTimestamp() {
    return Instant.now().truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:Z]", "");
  }

  private static String formatResult(Result result) {
    StringBuilder out = new StringBuilder(result.file() + "\n");
    result
        .missing()
        .forEach(
            (part, reason) ->
                out.append("Could not collect " + part + ": ")
                    .append(TerminalEscaper.escape(reason) + "\n"));
    return out.toString();
  }

  private String collectConfiguration() throws IOException {
    StringBuilder all =
        new StringBuilder("Effective settings of " + config + ", including defaults\n\n");
    readSettings()
        .values()
        .forEach(
            (key, value) ->
                all.append(key)
                    .append(" = ")
                    .append(isPublic(key, value) ? value : ClientDataRedactor.OMITTED)
                    .append('\n'));
    return all.toString();
  }

  private static boolean isPublic(String key, String value) {
    return value.isEmpty() || value.equals("[]") || SettingCatalog.isPublic(key);
  }

  private Settings readSettings() throws IOException {
    try {
      return SettingsFile.read(config);
    } catch (SettingsException e) {
      throw new IOException(
          Files.isReadable(config)
              ? "ssyncd --check explains the errors in " + e.describeLocations()
              : config + " does not exist or is not readable",
          e);
    }
  }

  private static String collectStatus(CliContext context) throws IOException {
    try {
      ObjectNode status = context.sendRequest(CliContext.newRequest("status")).result();
      return JsonText.serialize(PublicStatus.of(status)) + "\n";
    } catch (ControlException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** The log holds private text if it is from an earlier release, or has debug messages. */
  private static String redact(String log) {
    return Arrays.stream(log.split("\n", -1))
        .map(ClientDataRedactor::stripPrivateText)
        .map(
            line ->
                UNMARKED_PRIVATE_TEXT.matcher(line).replaceFirst("$1" + ClientDataRedactor.OMITTED))
        .collect(Collectors.joining("\n"));
  }

  private String collectMetrics() throws IOException {
    InetSocketAddress at =
        readSettings()
            .metrics()
            .orElseThrow(() -> new IOException("metrics are disabled (metrics.listen = off)"));
    InetAddress host =
        at.getAddress() != null && at.getAddress().isAnyLocalAddress()
            ? InetAddress.getLoopbackAddress()
            : at.getAddress();
    String name = host == null ? at.getHostString() : host.getHostAddress();
    URI metrics =
        URI.create(
            "http://"
                + (name.contains(":") ? "[" + name + "]" : name)
                + ":"
                + at.getPort()
                + "/metrics");
    URLConnection connection = metrics.toURL().openConnection();
    connection.setConnectTimeout(METRICS_TIMEOUT_MS);
    connection.setReadTimeout(METRICS_TIMEOUT_MS);
    try (InputStream in = connection.getInputStream()) {
      return new String(in.readNBytes(HostDiagnostics.MAX_BYTES), StandardCharsets.UTF_8);
    }
  }

  private static String collectSystemdUnits() throws IOException {
    String properties =
        "Id,LoadState,ActiveState,SubState,Result,NRestarts,ExecMainStartTimestamp,ExecMainStatus,StatusText,FragmentPath,DropInPaths,After";
    return HostDiagnostics.runAndCaptureOutput(
        List.of("systemctl", "show", "--property=" + properties, "ssyncd", "keepalived", "pound"));
  }

  private static String collectJournal() throws IOException {
    return redact(
        HostDiagnostics.runAndCaptureOutput(
            List.of(
                "journalctl",
                "--no-pager",
                "--quiet",
                "--output=short-iso",
                "--lines=50000",
                "--unit=ssyncd")));
  }
}
