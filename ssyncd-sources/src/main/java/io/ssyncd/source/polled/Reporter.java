package io.ssyncd.source.polled;

import io.ssyncd.node.Intake;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A session's mouth: hands changes to the intake until it is told to be silent, and remembers
 * deletions until the cluster has made them, for an intake that drops what waits forgets them.
 */
public final class Reporter {
  /** How many deletions are remembered; what is beyond is lost if the intake drops it. */
  static final int MAX_DELETIONS = 200_000;

  private static final Logger log = LoggerFactory.getLogger(Reporter.class);

  private final Intake intake;
  private final SourceHealth health;
  private final Set<SessionKey> deletions = new LinkedHashSet<>();
  private boolean silent;
  private boolean dropped;

  /** Of a session that begins. */
  public Reporter(Intake intake, SourceHealth health) {
    this.intake = intake;
    this.health = health;
  }

  /** What the cluster holds. */
  public TableView table() {
    return intake.table();
  }

  /** Whether the source is in standby mode, in which nothing is deleted. */
  public boolean isStandby() {
    return intake instanceof StandbyAdapter;
  }

  /** From the return of this call on nothing is handed over. */
  public synchronized void silence() {
    silent = true;
  }

  /** Whether nothing is to be reported any more. */
  public synchronized boolean isSilent() {
    return silent;
  }

  /** Whether the intake has dropped changes and has not asked for them since. */
  public synchronized boolean isDropped() {
    return dropped;
  }

  /** Reports a new or changed record; false if nothing is to be reported any more. */
  public synchronized boolean put(SessionRecord record) {
    deletions.remove(record.key());
    return offer(new Mutation.Put(record));
  }

  /** Reports that a record is gone; false if nothing is to be reported any more. */
  public synchronized boolean delete(SessionKey key) {
    if (isStandby()) {
      return !silent;
    }
    if (deletions.size() >= MAX_DELETIONS) {
      health.warn(
          "deletions",
          "",
          "More than "
              + MAX_DELETIONS
              + " deletions are waiting to be replicated. Further deletions may be lost.");
    } else {
      deletions.add(key);
    }
    return offer(new Mutation.Delete(key));
  }

  /** Whether a record is on its way out of the cluster. */
  public synchronized boolean isDeleting(SessionKey key) {
    return deletions.contains(key);
  }

  /**
   * Reports that a table was emptied on purpose: this takes the place of all that was said of it.
   */
  public synchronized void clear(Scope table) {
    deletions.removeIf(key -> key.scope().equals(table));
    boolean unused = offer(new Mutation.ClearScope(table));
  }

  /** Forgets the deletions that the cluster has made. */
  public synchronized void confirm() {
    if (!deletions.isEmpty() && !silent) {
      TableView table = intake.table();
      deletions.removeIf(key -> table.get(key) == null);
      if (deletions.isEmpty()) {
        health.clear("deletions");
      }
    }
  }

  /** The intake has room again: reports the deletions anew. */
  public synchronized void resume() {
    dropped = false;
    for (SessionKey key : List.copyOf(deletions)) {
      if (!offer(new Mutation.Delete(key)) || dropped) {
        return;
      }
    }
  }

  /** Asks the node to write its tables back. */
  public synchronized void replaced() {
    if (!silent) {
      intake.replaced();
    }
  }

  private boolean offer(Mutation mutation) {
    if (silent) {
      return false;
    }
    health.event();
    if (!intake.offer(mutation) && !dropped) {
      dropped = true;
      log.info(
          "The queue of changes waiting for the Raft log is full, so changes to records of the kind"
              + " {} were dropped. A full resync will follow when the queue drains.",
          mutation.scope().kind().word());
    }
    return true;
  }
}
