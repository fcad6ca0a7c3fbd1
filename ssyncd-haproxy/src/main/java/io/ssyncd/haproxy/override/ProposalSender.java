package io.ssyncd.haproxy.override;

import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Sends proposals to the leader. Reports wait in a queue that has one place for each key, until the
 * leader has decided them. Thread-safe.
 */
final class ProposalSender {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final MemberRuntime runtime;
  private final ProposalChannel channel;
  private final Map<OpaqueKey, Proposal> reports = new LinkedHashMap<>();
  private boolean sending;

  ProposalSender(MemberRuntime runtime, ProposalChannel channel) {
    this.runtime = runtime;
    this.channel = channel;
  }

  synchronized void add(Proposal report) {
    reports.put(report.key(), report);
  }

  synchronized boolean isIdle() {
    return reports.isEmpty();
  }

  /** Sends the reports until a request fails. Never blocks. */
  void sendReports() {
    List<Proposal> request;
    synchronized (this) {
      if (sending || reports.isEmpty() || !channel.isCaughtUp()) {
        return;
      }
      sending = true;
      request = firstRequestOf(reports.values());
    }
    var unused =
        send(request)
            .thenAccept(
                decided -> {
                  onResponse(decided ? request : List.of());
                  if (decided) {
                    sendReports();
                  }
                });
  }

  private synchronized void onResponse(List<Proposal> decided) {
    decided.forEach(each -> reports.remove(each.key(), each));
    sending = false;
  }

  /** Returns as many of the first proposals as one request can hold. */
  static List<Proposal> firstRequestOf(Collection<Proposal> proposals) {
    List<Proposal> request = new ArrayList<>();
    int bytes = 0;
    for (Iterator<Proposal> rest = proposals.iterator();
        rest.hasNext()
            && request.size() < ProposalChannel.MAX_RECORDS
            && bytes < ProposalChannel.MAX_BYTES; ) {
      Proposal next = rest.next();
      request.add(next);
      bytes += next.key().key().length() + next.toRecord().value().length();
    }
    return request;
  }

  /** Returns true once the replica has the outcome, and false if that is unknown. Never fails. */
  CompletableFuture<Boolean> send(List<Proposal> request) {
    List<SessionRecord> records = request.stream().<SessionRecord>map(Proposal::toRecord).toList();
    return runtime
        .orTimeout(channel.propose(channel.basis(), records), TIMEOUT)
        .exceptionally(failure -> false);
  }
}
