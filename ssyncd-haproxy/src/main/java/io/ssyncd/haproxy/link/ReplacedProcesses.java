package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.OpaqueKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The mirrors of the earlier HAProxy processes whose transfers are outstanding or unrepaired. They
 * identify transferred entries, which HAProxy does not mark. A process that was suspended sends its
 * entries whenever it resumes, even after further reloads. Each connection passes this object on to
 * the next one. Guarded by the current connection's lock.
 */
final class ReplacedProcesses {
  /**
   * A replaced process can exit without a transfer or any other sign, so its mirrors must expire.
   */
  private static final long RETENTION_NANOS = TimeUnit.MINUTES.toNanos(10);

  /**
   * Bounds the memory if the transfer of every reload fails. One more is kept until the next
   * repair, because the previous connection may turn out to belong to the current process.
   */
  private static final int MAX_PROCESSES = 2;

  /**
   * A new process waits 5 s for the transfer, so ssyncd sees that wait after a shorter loss of
   * contact. The margin covers an old process that responded after the new one had started.
   */
  private static final long MAX_OBSERVED_GAP_NANOS = TimeUnit.SECONDS.toNanos(3);

  private final class Replaced {
    final LocalTables tables;
    final long replacedNanos = runtime.nanoTime();
    boolean mayStillSend;

    Replaced(LocalTables tables) {
      this.tables = tables;
    }
  }

  private final MemberRuntime runtime;
  private final List<Replaced> newestFirst = new ArrayList<>();

  ReplacedProcesses(MemberRuntime runtime) {
    this.runtime = runtime;
  }

  void add(LocalTables tables) {
    removeExcess();
    newestFirst.add(0, new Replaced(tables));
  }

  private void removeExcess() {
    if (newestFirst.size() > MAX_PROCESSES) {
      newestFirst.remove(MAX_PROCESSES);
    }
  }

  void remove(LocalTables tables) {
    newestFirst.removeIf(each -> each.tables == tables);
  }

  void onTransferStalled() {
    newestFirst.forEach(each -> each.mayStillSend = true);
  }

  /**
   * Handles a process that has no transferred entries and does not wait for any. Either it was
   * restarted, or it gave up on a suspended predecessor before ssyncd could see it wait.
   */
  void onTransferMissing() {
    for (Replaced each : newestFirst) {
      each.mayStillSend |=
          !each.tables.process.connectionRefused
              && runtime.nanoTime() - each.tables.process.lastContactNanos
                  >= MAX_OBSERVED_GAP_NANOS;
    }
  }

  void onTransferCompleted(LocalTables sender) {
    newestFirst.stream()
        .filter(each -> each.tables == sender)
        .forEach(each -> each.mayStillSend = false);
  }

  boolean mayStillSend() {
    return !newestFirst.isEmpty() && newestFirst.stream().anyMatch(each -> each.mayStillSend);
  }

  void onRepaired() {
    newestFirst.removeIf(each -> !each.mayStillSend);
    removeExcess();
  }

  void removeExpired() {
    newestFirst.removeIf(each -> runtime.nanoTime() - each.replacedNanos >= RETENTION_NANOS);
  }

  /**
   * Returns an entry's trusted versions with the given server ID, newest first. A transfer keeps
   * the ID, and a client that moves changes it.
   */
  List<StickEntry> versionsOf(OpaqueKey key, int serverId) {
    if (newestFirst.isEmpty()) {
      return List.of();
    }
    List<StickEntry> versions = new ArrayList<>(MAX_PROCESSES);
    for (Replaced each : newestFirst) {
      LocalEntry old = each.tables.get(key);
      if (old != null && old.hasTrustedServer() && old.entry().serverId() == serverId) {
        versions.add(old.entry());
      }
    }
    return versions;
  }
}
