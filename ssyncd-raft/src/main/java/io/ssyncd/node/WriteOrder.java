package io.ssyncd.node;

import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.util.Set;

/**
 * An order (instruction) to write replicated records to the proxy or the kernel, with the
 * parameters of that write.
 *
 * @param table the replicated state to write
 * @param scopes the farms, tables or maps to write; empty for all that the destination handles
 * @param dryRun whether to only report what would change
 * @param force whether to write to a Pound even while its sessions are being replicated, although
 *     new sessions may then be lost
 * @param fence the condition that is checked before each chunk of records to decide whether the
 *     write may continue
 * @param routine whether this is a follower's periodic write (standby sync). Such a write may rely
 *     on the cached contents of the destination, and does not repeat log messages.
 * @param promotion whether this is a new leader's initial write. Clients are waiting for it, so
 *     verification may be deferred.
 */
public record WriteOrder(
    TableView table,
    Set<Scope> scopes,
    boolean dryRun,
    boolean force,
    Fence fence,
    boolean routine,
    boolean promotion) {
  /**
   * @hidden
   */
  public WriteOrder {
    scopes = Set.copyOf(scopes);
  }

  /**
   * Creates the parameters of the write with which a new leader restores all records to its proxy
   * or kernel.
   *
   * @param table the replicated state to write
   * @param fence the condition that must stay true for the write to continue
   * @hidden
   */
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
   * Creates the parameters of a follower's periodic write (standby sync) to a proxy or kernel that
   * serves no clients.
   *
   * @param scopes the farms, tables or maps to write; empty for all that the sink handles
   * @hidden
   */
  public static WriteOrder ofStandbySync(TableView table, Set<Scope> scopes, Fence fence) {
    return new WriteOrder(
        table,
        scopes,
        /* dryRun= */ false,
        /* force= */ false,
        fence,
        /* routine= */ true,
        /* promotion= */ false);
  }

  /**
   * Creates the parameters of a write that an operator requested with {@code ssyncdctl write}.
   *
   * @hidden
   */
  public static WriteOrder ofOperatorRequest(TableView table, WriteRequest request, Fence fence) {
    Scope scope = request.scope();
    Set<Scope> scopes = scope == null ? Set.of() : Set.of(scope);
    return new WriteOrder(table, scopes, request.dryRun(), request.force(), fence);
  }

  /**
   * Creates the parameters of an operator's write that is neither a dry run nor forced.
   *
   * @param scopes the farms, tables or maps to write; empty for all that the sink handles
   * @hidden
   */
  public static WriteOrder ofOperatorRequest(TableView table, Set<Scope> scopes, Fence fence) {
    return new WriteOrder(table, scopes, /* dryRun= */ false, /* force= */ false, fence);
  }

  /**
   * Creates the parameters of a follower's periodic write (standby sync) to a proxy that may be
   * serving clients during the write.
   *
   * @hidden
   */
  public static WriteOrder ofStandbySyncToLiveProxy(
      TableView table, Set<Scope> scopes, Fence fence) {
    return new WriteOrder(
        table,
        scopes,
        /* dryRun= */ false,
        /* force= */ true,
        fence,
        /* routine= */ true,
        /* promotion= */ false);
  }

  /**
   * Returns whether the destination may be serving clients during the write; see {@link
   * #ofStandbySyncToLiveProxy}.
   *
   * @hidden
   */
  public boolean allowsConcurrentClientTraffic() {
    return routine && force;
  }

  /**
   * Creates the parameters of a write that is neither a follower's periodic write (standby sync)
   * nor part of a new leader's promotion. An example is a write that an operator requested.
   *
   * @hidden
   */
  public WriteOrder(
      TableView table, Set<Scope> scopes, boolean dryRun, boolean force, Fence fence) {
    this(table, scopes, dryRun, force, fence, /* routine= */ false, /* promotion= */ false);
  }

  /**
   * Returns whether this is a follower's periodic write. Equivalent to {@link #routine}.
   *
   * @hidden
   */
  public boolean isStandbySync() {
    return routine;
  }

  /**
   * Returns whether this is a follower's periodic write to a destination that serves no clients.
   *
   * @hidden
   */
  public boolean targetsIdleStandby() {
    return routine && !force;
  }

  /**
   * Returns a copy that writes the given farms, tables or maps instead.
   *
   * @hidden
   */
  public WriteOrder withScopes(Set<Scope> newScopes) {
    return new WriteOrder(table, newScopes, dryRun, force, fence, routine, promotion);
  }

  /** Returns whether this write includes the records of {@code scope}. */
  public boolean wants(Scope scope) {
    return scopes.isEmpty() || scopes.contains(scope);
  }

  /**
   * A condition that must stay true for a write to continue, such as "this member is still the
   * leader". It fences off a writer that has lost the right to write.
   */
  @FunctionalInterface
  public interface Fence {
    /**
     * A condition that never aborts the write. Used, for example, when an operator requests a write
     * on a follower.
     */
    Fence NONE = () -> true;

    /** Returns whether the write may continue. */
    boolean holds();

    /**
     * Returns why the write must stop. The text must be a clause, because it completes messages
     * such as "no records were written because ...". Called after {@link #holds} returns false.
     */
    default String why() {
      return "the operation that requested the write is no longer running";
    }
  }
}
