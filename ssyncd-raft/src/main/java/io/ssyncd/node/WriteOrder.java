package io.ssyncd.node;

import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.Set;

/**
 * What a sink is to write.
 *
 * @param table the state to write
 * @param scopes only these; all that belong to the sink's feed if empty
 * @param dryRun report what would change, and change nothing
 * @param force write although sessions may be lost on the way: into the Pound that this node
 *     ingests from
 * @param fence asked before each chunk
 * @param routine one of many by which a follower is kept current: nothing is said of it that the
 *     last one said, and what is known of the process behind the sink need not be asked anew
 * @param promotion clients wait for it: what is written may be read back afterwards
 */
public record WriteOrder(
    TableView table,
    Set<Scope> scopes,
    boolean dryRun,
    boolean force,
    Fence fence,
    boolean routine,
    boolean promotion) {
  public WriteOrder {
    scopes = Set.copyOf(scopes);
  }

  /** An order of an operator or, if it is routine, of a follower. */
  public WriteOrder(
      TableView table,
      Set<Scope> scopes,
      boolean dryRun,
      boolean force,
      Fence fence,
      boolean routine) {
    this(table, scopes, dryRun, force, fence, routine, /* promotion= */ false);
  }

  /** The order of a promotion. */
  public static WriteOrder ofPromotion(TableView table, Fence fence) {
    return new WriteOrder(
        table,
        Set.of(),
        /* dryRun= */ false,
        /* force= */ false,
        fence,
        /* routine= */ false,
        /* promotion= */ true);
  }

  /**
   * Returns a routine order that keeps the sink of an idle standby in sync.
   *
   * @param scopes the scopes to write; empty for all scopes of the feed
   */
  public static WriteOrder ofStandbySync(TableView table, Set<Scope> scopes, Fence fence) {
    return new WriteOrder(
        table, scopes, /* dryRun= */ false, /* force= */ false, fence, /* routine= */ true);
  }

  /** Returns the order that carries out an operator's request on one sink. */
  public static WriteOrder ofRequest(TableView table, WriteRequest request, Fence fence) {
    Scope scope = request.scope();
    Set<Scope> scopes = scope == null ? Set.of() : Set.of(scope);
    return new WriteOrder(table, scopes, request.dryRun(), request.force(), fence);
  }

  /** A routine write into a sink that may be serving clients at the same time. */
  public static WriteOrder ofServing(TableView table, Set<Scope> scopes, Fence fence) {
    return new WriteOrder(
        table, scopes, /* dryRun= */ false, /* force= */ true, fence, /* routine= */ true);
  }

  /** Whether this is such an order, see {@link #ofServing}. */
  public boolean serving() {
    return routine && force;
  }

  /** An order that stands for itself, as an operator's. */
  public WriteOrder(
      TableView table, Set<Scope> scopes, boolean dryRun, boolean force, Fence fence) {
    this(table, scopes, dryRun, force, fence, /* routine= */ false);
  }

  /** Whether records of {@code scope} are to be written. */
  public boolean wants(Scope scope) {
    return scopes.isEmpty() || scopes.contains(scope);
  }

  /** Says whether a write may go on. */
  @FunctionalInterface
  public interface Fence {
    /** A fence that always holds: the write of an operator. */
    Fence NONE = () -> true;

    /** False once what the write belongs to is over. */
    boolean holds();

    /** Why it fell, as the end of a sentence; asked once it does not hold. */
    default String why() {
      return "the operation that requested the write is no longer running";
    }
  }
}
