package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.override.OverrideReview.History;
import io.ssyncd.haproxy.override.RuntimeState.Relevance;
import io.ssyncd.haproxy.override.ServerInstance.Cause;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The state or the weight of one server in one HAProxy process. Not thread-safe. */
final class ServerSetting {
  static final String STATE = "state";
  static final String WEIGHT = "weight";

  private static final String READY = "ready";
  private static final String MAINTENANCE = "maint";

  private static final Logger log = LoggerFactory.getLogger(ServerSetting.class);

  /** Which servers of the other balancers receive a change to this one. */
  enum Reach {
    /** None, because each balancer has its own, and only a wildcard selects the backend. */
    NONE,
    SAME_ADDRESS,
    /** Also those whose address differs permanently, because the settings name the backend. */
    SAME_OR_PERMANENT_ADDRESS,
    ANY_ADDRESS
  }

  /**
   * One read of all servers.
   *
   * @param previousMs when this process or its predecessor was read before
   * @param first whether a change that this read finds may be as old as the process
   * @param followsAddition whether another server was recently added to this server's backend
   */
  record Read(long previousMs, long nowMs, boolean first, boolean followsAddition) {}

  final Scope backend;
  final String name;
  final String configured;

  private final SettingIdentity identity;
  private final OverrideReview review = new OverrideReview();

  private String value;

  /** The value that a write is about to set, or empty. */
  private String planned = "";

  /** The value that HAProxy has refused, or empty. It is not tried again. */
  private String refused = "";

  /** Whether "add server" has created the server in maintenance. ssyncd leaves it there. */
  private boolean awaitsEnabling;

  /** Null only from loading a state file of release 1.2.0 until the next read. */
  private @Nullable ServerInstance instance;

  private Reach reach = Reach.ANY_ADDRESS;

  /** Whether the value belongs to no override, and stays until a new one applies. */
  private boolean unmanaged;

  /** The value that an operator has set on this balancer, until another one applies, or empty. */
  private String commanded = "";

  /**
   * Whether an operator changed the value before ssyncd first read the process. It is not saved.
   */
  private boolean changedBeforeFirstRead;

  /** When an operator last changed the value here. It is not saved. */
  private long commandedMs;

  private ServerSetting(ServerRow row, String name) {
    this.backend = new Scope(Kind.HAPROXY_SERVER, row.backend());
    this.identity = new SettingIdentity(row.name(), row.address(), /* key= */ "");
    this.name = name;
    this.configured =
        name.equals(WEIGHT) ? row.configuredWeight() : row.isDisabledInFile() ? MAINTENANCE : READY;
    this.value = configured;
  }

  /**
   * Creates the setting of a server that "add server" has created.
   *
   * @param replaced the setting that had the name at the previous read
   */
  static ServerSetting added(
      ServerRow row, String name, @Nullable ServerSetting replaced, Read read) {
    ServerSetting setting = new ServerSetting(row, name);
    setting.instance = newInstance(row, replaced, read, Cause.ADDED);
    setting.awaitsEnabling = setting.configured.equals(READY);
    return setting;
  }

  /**
   * Creates the setting of a server that a new process has loaded.
   *
   * @param before the setting with that name in the previous process
   * @param removedTarget the target of a server with that name that was removed here while the key
   *     had an override
   * @param restored whether the current value comes from HAProxy's state file
   */
  static ServerSetting loaded(
      ServerRow row,
      String name,
      @Nullable ServerSetting before,
      @Nullable String removedTarget,
      boolean restored,
      Read read) {
    ServerSetting setting = new ServerSetting(row, name);
    if (before != null && before.hasTargetOf(row)) {
      setting.instance = before.instance;
      setting.review.history =
          before.configured.equals(setting.configured)
              ? before.review.history
              : before.review.history.afterLoading(setting.configured);
      setting.commanded = before.commanded;
      setting.unmanaged = restored && before.unmanaged;
    } else if (before != null || removedTarget != null) {
      setting.instance =
          newInstance(
              row, before, read, row.target().equals(removedTarget) ? Cause.OTHER : Cause.LOADED);
      setting.unmanaged = restored;
    }
    setting.value = restored ? row.valueOf(name) : setting.configured;
    return setting;
  }

  /**
   * An override that the previous server had is older than the new one, whatever the clocks say.
   */
  private static ServerInstance newInstance(
      ServerRow row, @Nullable ServerSetting previous, Read read, Cause cause) {
    long knownMs =
        previous == null || previous.review.override == null
            ? 0
            : previous.review.override.changedMs();
    return new ServerInstance(
        row.target(), Math.max(knownMs, read.previousMs() - 1), read.nowMs(), cause);
  }

  private boolean hasTargetOf(ServerRow row) {
    return instance != null
        ? instance.target().equals(row.target())
        : !row.dnsName().isEmpty() || identity.firstAddress.equals(row.address());
  }

  ServerSetting(FieldReader from) {
    backend = new Scope(Kind.HAPROXY_SERVER, from.readUtf8());
    String server = from.readLatin1();
    name = from.readLatin1();
    configured = from.readLatin1();
    identity =
        new SettingIdentity(
            server, /* firstAddress= */ from.readLatin1(), /* key= */ from.readLatin1());
    value = from.readLatin1();
    planned = from.readLatin1();
    awaitsEnabling = from.readBoolean();
    // This holds for a state file of release 1.2.0. A later one has a history of its own.
    review.history = new History(0, false, value, !value.equals(configured), false);
  }

  void encode(FieldWriter to) {
    to.writeUtf8(backend.name());
    Stream.of(
            identity.server,
            name,
            configured,
            identity.firstAddress,
            identity.key(),
            value,
            planned)
        .forEach(to::writeLatin1);
    to.writeBoolean(awaitsEnabling);
  }

  /** Writes the fields that the state files of release 1.2.0 lack. */
  void encodeHistory(FieldWriter to) {
    to.writeAll(Stream.ofNullable(instance).toList(), each -> each.encode(to));
    to.writeBoolean(reach == Reach.NONE).writeBoolean(unmanaged).writeLatin1(commanded);
    to.writeI64(review.history.changeId())
        .writeBoolean(review.history.ended())
        .writeLatin1(review.history.applied());
    to.writeBoolean(review.history.anyAddress()).writeBoolean(review.history.replaced());
  }

  void decodeHistory(FieldReader from) {
    from.forEachItem(() -> instance = ServerInstance.decode(from));
    reach = from.readBoolean() ? Reach.NONE : reach;
    unmanaged = from.readBoolean();
    commanded = from.readLatin1();
    review.history =
        new History(
            from.readI64(),
            from.readBoolean(),
            from.readLatin1(),
            from.readBoolean(),
            from.readBoolean());
  }

  void onClockSetBack(long stepMs) {
    instance = instance == null ? null : instance.afterClockStep(stepMs);
  }

  String key() {
    return identity.key();
  }

  String target() {
    return instance == null ? identity.firstAddress : instance.target();
  }

  String fullName() {
    return backend.name() + "/" + identity.server;
  }

  /** Returns the keys of the overrides that can apply. */
  List<String> keys() {
    return identity.keys();
  }

  /**
   * Accepts a new row, and reports an operator's change.
   *
   * @param serverIdentity see {@link ServerRow#identify}; empty if the server has none
   * @param firstRow whether this setting was created from the row
   * @param wanted the overrides of the backend
   */
  void update(
      ServerRow row,
      String serverIdentity,
      Reach newReach,
      boolean firstRow,
      Read read,
      Map<String, Occurrence> wanted,
      Consumer<RuntimeState.Change> to) {
    String newValue = row.valueOf(name);
    if (instance == null) {
      instance = ServerInstance.original(row.target());
    } else if (!hasTargetOf(row)) {
      // This is "set server addr", or "del server" and "add server" between two reads. The latter
      // leaves the server in maintenance, which must not spread.
      instance = newInstance(row, this, read, Cause.OTHER);
      unmanaged = true;
      review.history = History.NONE;
      value = newValue.equals(MAINTENANCE) ? newValue : value;
    } else if (reach == Reach.NONE && newReach != Reach.NONE && unmanaged) {
      // The settings now name the backend, so a change that is in force here applies everywhere.
      value = configured;
    }
    reach = newReach;
    String oldKey = key();
    identity.update(row, serverIdentity, name);
    // A slot that DNS has given another address keeps its state, which then belongs to no override.
    boolean sameServer = !key().isEmpty() && (firstRow || key().equals(oldKey));
    review.history = sameServer ? review.history : History.NONE;
    awaitsEnabling &= newValue.equals(MAINTENANCE);
    unmanaged |= firstRow && reach == Reach.NONE;
    if (sameServer && !awaitsEnabling && !newValue.equals(value) && !newValue.equals(planned)) {
      commanded = newValue;
      commandedMs = read.nowMs();
      changedBeforeFirstRead = read.first();
      // A local server can still have an override from before it became local. Its
      // changes are then replicated, or the other balancers would keep that override for ever.
      if (reach == Reach.NONE && (unmanaged || value.equals(configured))) {
        unmanaged = true;
        instance = newInstance(row, this, read, Cause.OTHER);
      } else {
        boolean withTarget =
            reach != Reach.NONE
                && reach != Reach.ANY_ADDRESS
                && !review.history.anyAddress()
                && !identity.followsAddressIn(wanted);
        to.accept(
            new RuntimeState.Change(
                backend,
                identity.keyIn(wanted),
                List.of(configured),
                List.of(occurrence(value)),
                List.of(instance.stamp(occurrence(newValue), withTarget, read)),
                /* writable= */ true,
                read.first()));
      }
    }
    value = awaitsEnabling ? configured : newValue;
    planned = "";
  }

  private Occurrence occurrence(String ofValue) {
    return Occurrence.ofSetting(ofValue, name.equals(STATE) ? identity.spareAddress() : "");
  }

  /**
   * Decides what the override of {@link #key} means for this server.
   *
   * @param self this member's name
   * @param historyLost whether only the override's own list can tell that it has ended here
   */
  void review(@Nullable OverrideRecord found, String self, boolean historyLost, long nowMs) {
    long previousObsoleteMs = review.obsoleteMsIfSameAs(found);
    boolean wasObsolete = review.relevance == Relevance.OBSOLETE;
    review.begin(found, nowMs);
    if (instance == null || found == null || found.occurrences().isEmpty()) {
      review.history = History.NONE;
      commanded = "";
      review.relevance = Relevance.CURRENT;
      return;
    }
    if (historyLost && !found.isReversion() && found.supersededOn().contains(self)) {
      review.history = review.history.endedFor(found, /* byReplacement= */ false);
    }
    review.relevance = judge(instance, found);
    if (review.relevance != Relevance.ENDED
        || !found.member().equals(self)
        || found.isReversion()
        || awaitsEnabling
        || !value.equals(configured)
        || configured.equals(MAINTENANCE)) {
      return;
    }
    if (instance.cause() == Cause.ADDED
        && (reach == Reach.ANY_ADDRESS
            || instance.target().equals(ServerInstance.targetOf(found)))) {
      review.obsoleteMs =
          Math.min(previousObsoleteMs, nowMs + ServerInstance.REPLACEMENT_GRACE.toMillis());
    }
    review.relevance = nowMs < review.obsoleteMs ? Relevance.REPLACED : Relevance.OBSOLETE;
    if (review.relevance == Relevance.OBSOLETE && !wasObsolete) {
      log.info(
          "{} was added again and enabled here, but not on all balancers. The others now return to"
              + " its configured {}.",
          fullName(),
          name);
    }
  }

  private Relevance judge(ServerInstance own, OverrideRecord found) {
    boolean known = found.changeId() == review.history.changeId();
    // A spare server accepts the override so that hasFailed reports it.
    boolean forOtherServer =
        reach != Reach.ANY_ADDRESS
            && own.hasOtherAddressThan(found)
            && !((reach == Reach.SAME_OR_PERMANENT_ADDRESS || !identity.spareAddress().isEmpty())
                && own.differsPermanentlyFrom(found));
    if (forOtherServer && !known) {
      return review.history.applied().isEmpty() || review.history.applied().equals(configured)
          ? Relevance.ENDED
          : Relevance.DISPLACING;
    }
    boolean older = !known && own.isNewerThan(found);
    String newValue = found.occurrences().get(0).value();
    boolean scriptHasPassed =
        found.isReplacedAtOrigin()
            && !commanded.equals(newValue)
            && (review.history.replaced() || own.wasAddedJustBefore(found));

    if (forOtherServer || older || scriptHasPassed || (known && review.history.ended())) {
      review.history = review.history.endedFor(found, older && !found.isReversion());
      return Relevance.ENDED;
    }
    boolean applies =
        !found.isReversion() && (found.replaces(List.of(configured)) || newValue.equals(value));
    review.history =
        new History(
            found.changeId(),
            false,
            applies ? newValue : "",
            applies && ServerInstance.targetOf(found).isEmpty(),
            review.history.replaced());
    commanded = commanded.equals(newValue) ? commanded : "";
    // A reversion that waits for an unreachable balancer must not undo a later local change.
    unmanaged &= known && !applies;
    return Relevance.CURRENT;
  }

  Relevance relevance() {
    return review.relevance;
  }

  /** Returns when {@link #review} must be repeated although nothing has changed. */
  long nextReviewMs() {
    return review.nextMs();
  }

  /**
   * Returns whether this is the state of a server that receives clients unless an override holds
   * it.
   */
  boolean isNormallyInService() {
    return configured.equals(READY)
        && !key().isEmpty()
        && !awaitsEnabling
        && (!unmanaged || value.equals(READY));
  }

  /** Returns whether an override holds the server in maintenance or drains it, or is about to. */
  boolean isHeld() {
    return isNormallyInService() && review.hasOverrideInForce();
  }

  boolean wasChangedBeforeFirstRead() {
    return changedBeforeFirstRead;
  }

  /** Returns whether the current value keeps new clients away. */
  boolean excludesServer() {
    return awaitsEnabling || excludesServer(value);
  }

  private boolean excludesServer(String candidate) {
    return name.equals(WEIGHT) ? candidate.equals("0") : !candidate.equals(READY);
  }

  /** Returns whether new clients will be kept away once the reviewed override is written. */
  boolean willExcludeServer() {
    return review.history.applied().isEmpty()
        ? excludesServer()
        : excludesServer(review.history.applied());
  }

  /** Ends the override here if it would take the server out of service. */
  void keepInService() {
    OverrideRecord override = review.override;
    if (override != null && willExcludeServer()) {
      log.warn(
          "{} stays in service. Its override was missing after a reload, and the backend's other"
              + " servers were disabled meanwhile. Repeat the command if it should still apply.",
          fullName());
      review.end(override);
    }
  }

  /** A command also counts, because the addition of an identical server can go unnoticed. */
  boolean mayHaveBeenAddedSince(long sinceMs) {
    return wasAddedSince(sinceMs) || commandedMs >= sinceMs;
  }

  boolean wasAddedSince(long sinceMs) {
    return instance != null && instance.cause() == Cause.ADDED && instance.foundMs() >= sinceMs;
  }

  /** Returns whether the hold's balancer had just added another server. */
  boolean isHeldAfterAddition() {
    OverrideRecord override = review.override;
    return isHeld() && override != null && ServerInstance.followsAddition(override);
  }

  /**
   * Ends the hold if it stems from a balancer that has replaced the server, or is replacing it.
   *
   * @param lastResort whether it suffices that the override has ended there in any way
   * @param visited whether a script has added a server here too. If not, the hold relies on a
   *     server that this balancer lacks. That is decided only when the hold arrives, because the
   *     evidence of an addition expires.
   */
  void releaseIfReplacedAtOrigin(boolean lastResort, boolean visited) {
    OverrideRecord override = review.override;
    if (isHeld()
        && commanded.isEmpty()
        && override != null
        && review.stemsFromReplacement(override, lastResort, visited)) {
      log.warn(
          "{} returns to service, because {} is replacing servers, and this balancer has too"
              + " few other servers. Replace each server on all balancers before the next.",
          fullName(),
          override.member());
      review.end(override);
    }
  }

  private String wantedValue(Map<String, Occurrence> wanted) {
    Occurrence applying = wanted.get(identity.keyIn(wanted));
    if (applying != null && !identity.isForOtherAddress(applying)) {
      return applying.value();
    }
    return unmanaged
        ? value
        : review.relevance == Relevance.DISPLACING && !review.history.applied().isEmpty()
            ? review.history.applied()
            : configured;
  }

  boolean isOutdated(Map<String, Occurrence> wanted) {
    String wantedValue = wantedValue(wanted);
    refused = refused.equals(wantedValue) ? refused : "";
    return !key().isEmpty() && !awaitsEnabling && refused.isEmpty() && !wantedValue.equals(value);
  }

  boolean hasFailed(Map<String, Occurrence> wanted) {
    Occurrence applying = wanted.get(key());
    return !refused.isEmpty() || (applying != null && identity.isForOtherAddress(applying));
  }

  void planWrite(Map<String, Occurrence> wanted) {
    planned = wantedValue(wanted);
  }

  String plannedCommand() {
    return "set server "
        + AdminSocket.quote(fullName())
        + " "
        + name
        + " "
        + AdminSocket.quote(planned);
  }

  void onWritten(boolean accepted) {
    value = accepted ? planned : value;

    unmanaged &= !accepted;
    refused = accepted ? "" : planned;
    planned = "";
  }

  /** Describes a maintenance or drain that an override causes. */
  Optional<String> describeHold() {
    boolean held =
        name.equals(STATE)
            && !key().isEmpty()
            && !unmanaged
            && !value.equals(READY)
            && !value.equals(configured);
    return held ? Optional.of(fullName() + " (" + value + ")") : Optional.empty();
  }

  /** Says why the value is not replicated. */
  Optional<String> describeExclusion() {
    if (!identity.isReaddressed() && (!unmanaged || value.equals(configured))) {
      return Optional.empty();
    }
    return Optional.of(
        fullName()
            + (reach == Reach.NONE && !identity.isReaddressed()
                ? " (each balancer has its own)"
                : identity.isReaddressed()
                    ? " (address set at run time)"
                    : " (keeps the value that it had at its old address)"));
  }
}
