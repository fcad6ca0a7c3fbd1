package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.OverridesWaitResponse;
import io.ssyncd.cli.response.OverridesWaitResponse.Balancer;
import io.ssyncd.cli.response.RecordResponses.ListingResponse;
import io.ssyncd.cli.response.RecordResponses.OverridesResetResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.haproxy.override.BalancerSurvey;
import io.ssyncd.haproxy.override.BalancerSurvey.Outcome;
import io.ssyncd.haproxy.override.BalancerSurvey.Report;
import io.ssyncd.haproxy.override.DeploymentGoal;
import io.ssyncd.haproxy.override.OverrideEndpoint;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Handles the requests about overrides. {@code overrides-list} and {@code overrides-reset} select
 * overrides by the request fields {@code targets} and {@code key}. The key is never logged.
 */
public final class OverrideHandlers {
  private static final Set<String> UNLISTED = Set.of("reverted", "part");

  private final SyncNode node;

  public OverrideHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "overrides-list", this::handleList,
        "overrides-reset", this::handleReset,
        "overrides-wait", this::handleWait);
  }

  private void handleList(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    Predicate<SessionRecord> filter = selectRecords(request, redactor);
    Optional<String> notice = LocalReplicaRead.begin(node);
    boolean found = false;
    for (Scope scope : node.table().counts().keySet()) {
      if (scope.kind().isOverride()) {
        List<SessionRecord> records = node.table().records(scope).stream().filter(filter).toList();
        for (SessionRecord record : RecordDisplayOrder.sortForDisplay(records, redactor)) {
          reply.sendItem(redactor.recordToJson(record));
          found = true;
        }
      }
    }
    reply.sendResult(
        !found && redactor.wereSecretKeysExcludedFromSearch()
            ? ExitCode.NO_PERMISSION
            : ExitCode.OK,
        new ListingResponse(notice, redactor.wereSecretKeysExcludedFromSearch()));
  }

  private void handleReset(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    if (request.path("targets").isEmpty() != request.path("all").asBoolean()) {
      throw new IllegalArgumentException("specify either the targets to reset or --all");
    }
    boolean dryRun = request.path("dryRun").asBoolean();
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    if (request.path("targets").size() > 1) {
      // In "reset FILE KEY", the key would be taken for a target, and the whole file be reset.
      for (int i = 0; i < request.path("targets").size(); i++) {
        if (!hasOverrides(request.path("targets").path(i).asText(), redactor)) {
          reply.sendError(
              ExitCode.NOT_FOUND,
              "target %d has no overrides, so nothing was reset. To select one key of a map, use --key"
                  .formatted(i + 1));
          return;
        }
      }
    }
    Map<Scope, Integer> counts = node.resetOverrides(selectRecords(request, redactor), dryRun);
    reply.sendResult(
        FindAndHistoryHandlers.exitCodeForSearchResult(counts.keySet(), redactor),
        new OverridesResetResponse(
            1,
            dryRun ? "dry-run" : "done",
            FarmOrTableRecordCount.listOf(counts),
            redactor.wereSecretKeysExcludedFromSearch()));
  }

  private boolean hasOverrides(String target, SecretRedactor redactor) {
    return node.table().counts().keySet().stream()
        .filter(scope -> scope.kind().isOverride() && target.startsWith(scope.name()))
        .flatMap(scope -> node.table().records(scope).stream())
        .anyMatch(record -> isInTarget(record.key(), target, redactor));
  }

  /**
   * A reverted override differs from no balancer's files, and only waits for their confirmation.
   * The parts of a map's version go with the override that names them.
   */
  private static Predicate<SessionRecord> selectRecords(
      ObjectNode request, SecretRedactor redactor) {
    Predicate<SessionKey> filter = parseFilter(request, redactor);
    return record ->
        filter.test(record.key())
            && !UNLISTED.contains(redactor.valuesToJson(record).path("change").asText());
  }

  /** The key is tested last, so that only the selected maps can count as skipped secrets. */
  private static Predicate<SessionKey> parseFilter(ObjectNode request, SecretRedactor redactor) {
    List<String> targets = new ArrayList<>();
    request.path("targets").forEach(target -> targets.add(target.asText()));
    Predicate<SessionKey> inTargets =
        key ->
            targets.isEmpty()
                || targets.stream().anyMatch(target -> isInTarget(key, target, redactor));
    if (!request.hasNonNull("key")) {
      return inTargets;
    }
    String text = request.path("key").asText();
    SearchTerm term = SearchTerm.parse(text, redactor);
    return inTargets.and(
        key ->
            key.kind().hasSecretContents()
                ? term.matchesKeyOrAlias(key)
                : text.equals(settingOrKey(redactor.keyToJson(key))));
  }

  /** The key of a server's override also has the server's name, which belongs to the target. */
  private static String settingOrKey(ObjectNode identity) {
    return identity.path(identity.has("setting") ? "setting" : "key").asText();
  }

  /** A target is a backend, a file or BACKEND/SERVER. */
  private static boolean isInTarget(SessionKey key, String target, SecretRedactor redactor) {
    String backend = key.scopeName() + "/";
    return target.equals(key.scopeName())
        || (target.startsWith(backend)
            && target
                .substring(backend.length())
                .equals(redactor.keyToJson(key).path("server").textValue()));
  }

  /**
   * Handles {@code overrides-wait}, which asks all balancers once. The client repeats the request
   * with the {@code server} and {@code address} of the first result, because a reload can give a
   * DNS slot to another machine.
   */
  private void handleWait(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    if (!(node.endpointOf(BalancerSurvey.KIND).orElse(null) instanceof OverrideEndpoint endpoint)) {
      refuseWait(reply);
      return;
    }
    DeploymentGoal typed =
        new DeploymentGoal(
            request.path("backend").asText(),
            request.path("server").asText(),
            request.path("address").asText(),
            request.path("state").asText(),
            request.path("idle").asBoolean());
    Set<String> skipped = new HashSet<>();
    request.path("skip").forEach(member -> skipped.add(member.asText()));
    DeploymentGoal goal;
    Map<String, Report> reports;
    try {
      goal = request.has("address") ? typed : endpoint.survey().resolve(typed).orElse(null);
      reports = goal == null ? Map.of() : endpoint.survey().ask(goal, skipped);
    } catch (IOException e) {
      reply.sendError(ExitCode.TRY_AGAIN, String.valueOf(e.getMessage()));
      return;
    }
    if (goal == null) {
      reply.sendError(
          ExitCode.NOT_FOUND,
          "this balancer's HAProxy has no server %s/%s, or it is a DNS slot without an address"
              .formatted(typed.backend(), typed.server()));
      return;
    }
    boolean reached =
        reports.values().stream()
            .allMatch(
                each -> each.outcome() == Outcome.REACHED || each.outcome() == Outcome.SKIPPED);
    List<Balancer> balancers = new ArrayList<>();
    reports.forEach(
        (member, report) ->
            balancers.add(
                new Balancer(
                    member, report.outcome().name().toLowerCase(Locale.ROOT), report.text())));
    reply.sendResult(
        reached ? ExitCode.OK : ExitCode.TRY_AGAIN,
        new OverridesWaitResponse(
            1, reached, goal.backend(), goal.server(), goal.address(), balancers));
  }

  private void refuseWait(ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    if (status.members().stream()
            .anyMatch(each -> each.witness() && each.name().equals(status.node()))
        || node.wantedFeeds().stream().noneMatch(feed -> feed.kind() == BalancerSurvey.KIND)) {
      reply.sendError(
          ExitCode.CONFIGURATION,
          "this member does not replicate server states. Run the command on a balancer with"
              + " haproxy.enabled");
    } else {
      reply.sendError(ExitCode.TRY_AGAIN, "the replication of server states has not started yet");
    }
  }
}
