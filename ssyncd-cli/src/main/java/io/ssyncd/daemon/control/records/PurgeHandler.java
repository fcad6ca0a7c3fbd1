package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.PurgeResponse;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Handles the {@code purge} request, which erases the records selected by {@code key}, {@code
 * address}, {@code olderThanSeconds}, {@code kind} and {@code scope}. With {@code dryRun}, the
 * records are only counted. Overrides match only if {@code kind} names them. The key and address
 * are never logged.
 */
public final class PurgeHandler implements ControlHandler {
  private static final long MAX_AGE_SECONDS = 100L * 365 * 24 * 3600;

  private final SyncNode node;

  public PurgeHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    boolean dryRun = request.path("dryRun").asBoolean();
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    PurgeReport report =
        node.purge(parseRecordFilter(request, System.currentTimeMillis(), redactor), dryRun);
    String key = request.path("key").asText();
    if (report.purged().isEmpty() && SearchTerm.looksLikeRedactedSessionKey(key)) {
      reply.sendError(
          ExitCode.NOT_FOUND,
          "no session has the name "
              + key
              + ". Secret session keys are shown as hidden-... names, which change when the daemon"
              + " restarts. Get the current name from ssyncdctl show");
      return;
    }
    String address = request.path("address").asText();
    if (report.purged().isEmpty() && !address.isEmpty() && !SearchTerm.isIpOrMacAddress(address)) {
      reply.sendError(
          ExitCode.USAGE,
          "no session matches, and the argument is not an IP address: "
              + UntrustedText.quote(address));
      return;
    }
    boolean onlySecretsSkipped =
        report.purged().isEmpty() && redactor.wereSecretKeysExcludedFromSearch();
    List<Scope> undeletableScopes =
        dryRun
            ? List.of()
            : findKernelTablesWithoutDeleteSupport(
                report, redactor.nonRedactingConverter().kinds());
    int done =
        undeletableScopes.isEmpty()
            ? onlySecretsSkipped ? ExitCode.NO_PERMISSION : ExitCode.OK
            : ExitCode.REFUSED;
    String result = report.complete() && undeletableScopes.isEmpty() ? "done" : "incomplete";
    reply.sendResult(
        report.complete() ? done : ExitCode.TRY_AGAIN,
        new PurgeResponse(
            1,
            dryRun ? "dry-run" : result,
            FarmOrTableRecordCount.listOf(report.purged()),
            report.index(),
            new PurgeResponse.ErasureProgress(report.done(), report.open(), report.away()),
            undeletableScopes.stream().map(Scope::toString).toList(),
            redactor.wereSecretKeysExcludedFromSearch()));
  }

  /**
   * Returns the affected kernel tables and maps in which ssyncd cannot delete entries. The purged
   * entries remain there, so the response lists these tables and maps for the operator.
   *
   * <p>Pound also keeps purged sessions until they expire. Pound farms are not listed, because the
   * manual documents that limitation.
   */
  private static List<Scope> findKernelTablesWithoutDeleteSupport(
      PurgeReport report, ConfiguredRecordKinds kinds) {
    return report.purged().keySet().stream()
        .filter(scope -> !scope.kind().isProxy() && !scope.kind().isOverride())
        .filter(
            scope -> {
              EndpointFactory kind = kinds.endpointFactoryFor(scope.kind());
              return kind != null && !kind.forgets();
            })
        .toList();
  }

  /**
   * Returns a predicate that selects the records to purge.
   *
   * @param redactor prevents unauthorized clients from matching secret keys
   */
  static Predicate<SessionRecord> parseRecordFilter(
      ObjectNode request, long nowMs, SecretRedactor redactor) {
    List<Predicate<SessionRecord>> all = new ArrayList<>();
    if (request.hasNonNull("kind")) {
      var kind = redactor.nonRedactingConverter().kinds().parseKind(request);
      all.add(record -> record.key().kind() == kind);
    } else {
      all.add(record -> !record.key().kind().isOverride());
    }
    if (request.hasNonNull("scope")) {
      String scope = request.path("scope").asText();
      all.add(record -> record.key().scopeName().equals(scope));
    }
    int scopeFilterCount = all.size();
    if (request.hasNonNull("olderThanSeconds")) {
      long seconds = request.path("olderThanSeconds").asLong(-1);
      if (seconds < 0 || seconds > MAX_AGE_SECONDS) {
        throw new IllegalArgumentException("the age must be between 0 s and 100 years");
      }
      long since = nowMs - seconds * 1000;
      all.add(record -> record.usedMs() < since);
    }
    if (request.hasNonNull("key")) {
      SearchTerm key = SearchTerm.parse(request.path("key").asText(), redactor);
      all.add(record -> key.matchesKeyOrAlias(record.key()));
    }
    if (request.hasNonNull("address")) {
      SearchTerm address = SearchTerm.parse(request.path("address").asText(), redactor);
      all.add(record -> address.matchesRecord(record.key()));
    }
    if (all.size() == scopeFilterCount) {
      throw new IllegalArgumentException(
          "specify a session key, a client address or a minimum age to purge; to delete all"
              + " records, use ssyncdctl clear");
    }
    return record -> all.stream().allMatch(each -> each.test(record));
  }
}
