package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.PurgeResponse;
import io.ssyncd.cli.response.RecordResponses.ClearResponse;
import io.ssyncd.cli.response.UnbanResponse;
import io.ssyncd.cli.response.ZeroedTable;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Predicate;

/** Handles the requests that delete replicated records. */
public final class DeletionHandlers {
  private static final long MAX_AGE_SECONDS = 100L * 365 * 24 * 3600;

  private final SyncNode node;

  public DeletionHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "clear", this::handleClear, "purge", this::handlePurge, "unban", this::handleUnban);
  }

  /**
   * Handles the {@code clear} request, which deletes replicated records. For xt_recent tables and
   * nftables maps, the request may also remove entries from this host's kernel. The response field
   * {@code emptied} gives the number of entries removed from each kernel table or map.
   */
  private void handleClear(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    ConfiguredRecordKinds kinds = new ConfiguredRecordKinds(node.kinds());
    Kind kind = kinds.parseKind(request);
    Scope scope = kinds.parseOptionalFarmOrTable(request);
    boolean absentFromCluster =
        !kind.isProxy() && scope != null && !node.table().counts().containsKey(scope);
    SortedMap<Scope, Integer> cleared =
        ClusterResponseWaiter.awaitClusterResponse(node.clear(kind, scope));
    if (absentFromCluster && cleared.isEmpty()) {
      reply.sendError(
          ExitCode.REFUSED,
          "there is nothing to clear: neither the cluster nor this host has records of " + scope);
      return;
    }
    reply.sendResult(ExitCode.OK, ClearResponse.of(cleared));
  }

  /**
   * Handles the {@code purge} request, which erases the records selected by {@code key}, {@code
   * address}, {@code olderThanSeconds}, {@code kind} and {@code scope}. With {@code dryRun}, the
   * records are only counted. Overrides match only if {@code kind} names them. The key and address
   * are never logged.
   */
  private void handlePurge(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    boolean dryRun = request.path("dryRun").asBoolean();
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    Predicate<SessionRecord> filter =
        parseRecordFilter(request, System.currentTimeMillis(), redactor);
    PurgeReport report = node.purge(filter, findPurgeCandidates(request, redactor), dryRun);
    String key = request.path("key").asText();
    boolean noMatch = report.purged().isEmpty() && report.unsearched().isEmpty();
    if (noMatch && SearchTerm.looksLikeRedactedSessionKey(key)) {
      reply.sendError(
          ExitCode.NOT_FOUND,
          "no session has the name "
              + key
              + ". Secret session keys are shown as hidden-... names, which change when the daemon"
              + " restarts. Get the current name from ssyncdctl show");
      return;
    }
    String address = request.path("address").asText();
    if (noMatch && !address.isEmpty() && !SearchTerm.isIpOrMacAddress(address)) {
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
            report.unsearched(),
            undeletableScopes.stream().map(Scope::toString).toList(),
            ZeroedTable.listOf(report),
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

  /**
   * Handles the {@code unban} request, which deletes the {@code client} from all tables, or from
   * those of a {@code kind} or {@code scope}. The client is never logged.
   */
  private void handleUnban(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    NodeStatus status = node.status();
    if (status.members().stream()
        .anyMatch(each -> each.witness() && each.name().equals(status.node()))) {
      reply.sendError(ExitCode.REFUSED, "a witness knows no tables; run unban on a balancer");
      return;
    }
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    String client = request.path("client").asText();
    Set<SessionKey> keys = findKeysToUnban(request, client, redactor);
    boolean skipped = redactor.wereSecretKeysExcludedFromSearch();
    if (keys.isEmpty()) {
      reply.sendError(
          skipped ? ExitCode.NO_PERMISSION : ExitCode.NOT_FOUND,
          skipped
              ? "the key can only be in tables with secret keys, which this user may not search"
              : "no replicated or summed table can hold this address or key");
      return;
    }
    for (SessionKey key : keys) {
      if (node.table().stoppedFeeds().contains(Feed.of(key))) {
        reply.sendError(
            ExitCode.REFUSED,
            "nothing was removed, because the replication of "
                + key.kind().word()
                + " is stopped; start it, or select other tables with --kind");
        return;
      }
    }
    PurgeReport report = node.unban(keys);
    reply.sendResult(
        report.complete() ? ExitCode.OK : ExitCode.TRY_AGAIN,
        new UnbanResponse(
            1,
            keys.stream().map(key -> key.scope().toString()).distinct().sorted().toList(),
            FarmOrTableRecordCount.listOf(report.purged()),
            report.index(),
            report.done(),
            report.open(),
            report.away(),
            ZeroedTable.listOf(report),
            skipped));
  }

  private Set<SessionKey> findKeysToUnban(
      ObjectNode request, String client, SecretRedactor redactor) throws LogUnavailableException {
    SearchTerm term = SearchTerm.parse(client, redactor);
    Set<SessionKey> keys = new LinkedHashSet<>();
    for (EndpointFactory factory : selectKinds(request, redactor)) {
      if (SearchTerm.looksLikeRedactedSessionKey(client)) {
        keys.addAll(Lists.filter(search(factory.kind(), term), key -> isInScope(request, key)));
      } else {
        factory.requireAllTablesKnown(node.endpointOf(factory.kind()).orElse(null));
        deriveKeys(request, factory, term, term::matchesRecord).stream()
            .filter(key -> redactor.isMatchVisibleToClient(key, true))
            .forEach(keys::add);
      }
    }
    return keys;
  }

  /**
   * Returns the keys under which a balancer could have the client although the cluster has no
   * record. A purge by age has none, because only the search of the balancers shows an age.
   */
  private Set<SessionKey> findPurgeCandidates(ObjectNode request, SecretRedactor redactor) {
    boolean byKey = request.hasNonNull("key");
    String client = request.path(byKey ? "key" : "address").asText();
    String address = request.path("address").asText();
    if (request.hasNonNull("olderThanSeconds")
        || SearchTerm.looksLikeRedactedSessionKey(client)
        || (!byKey && !SearchTerm.isIpOrMacAddress(address))) {
      return Set.of();
    }
    SearchTerm term = SearchTerm.parse(client, redactor);
    Predicate<SessionKey> hasAddress =
        byKey && request.hasNonNull("address")
            ? SearchTerm.parse(address, redactor)::matchesRecord
            : key -> true;
    Set<SessionKey> keys = new LinkedHashSet<>();
    for (EndpointFactory factory : selectKinds(request, redactor)) {
      deriveKeys(request, factory, term, byKey ? term::matchesKeyOrAlias : term::matchesRecord)
          .stream()
          .filter(key -> !byKey || term.canMatchByKey(key))
          .filter(hasAddress)
          .filter(key -> redactor.isMatchVisibleToClient(key, true))
          .forEach(keys::add);
    }
    return keys;
  }

  /** Returns the requested kinds whose tables can delete a client. */
  private List<EndpointFactory> selectKinds(ObjectNode request, SecretRedactor redactor) {
    Kind only =
        request.hasNonNull("kind")
            ? redactor.nonRedactingConverter().kinds().parseKind(request)
            : null;
    return Lists.filter(
        node.kinds(),
        each ->
            each.forgets() && !each.kind().isOverride() && (only == null || each.kind() == only));
  }

  /** See {@link EndpointFactory#keysOf}. Covers only the requested table, if there is one. */
  private List<SessionKey> deriveKeys(
      ObjectNode request,
      EndpointFactory factory,
      SearchTerm client,
      Predicate<SessionKey> matches) {
    return Lists.filter(
        factory.keysOf(
            client.bytes(), matches, node.table(), node.endpointOf(factory.kind()).orElse(null)),
        key -> isInScope(request, key));
  }

  private static boolean isInScope(ObjectNode request, SessionKey key) {
    return !request.hasNonNull("scope") || key.scopeName().equals(request.path("scope").asText());
  }

  /** An alias is a hash of its key, so it cannot be looked up. */
  private List<SessionKey> search(Kind kind, SearchTerm alias) {
    TableView table = node.table();
    return table.counts().keySet().stream()
        .filter(scope -> scope.kind() == kind)
        .flatMap(scope -> table.records(scope).stream())
        .map(SessionRecord::key)
        .filter(alias::matchesKeyOrAlias)
        .toList();
  }
}
