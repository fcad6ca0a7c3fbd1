package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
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
   * What the overrides of the key have meant for this server. It outlasts reloads, and ends when
   * the key has no override.
   *
   * @param changeId the override that was reviewed last
   * @param ended whether that override has ended here, which is final
   * @param applied the value of the last override that applied and has not ended, or empty
   * @param anyAddress whether that one had no address. Its reversion must then have none either.
   * @param replaced whether this server's arrival has ended an override. Further ones may come from
   *     the same script as it replaces the server on the other balancers.
   */
  private record History(
      long changeId, boolean ended, String applied, boolean anyAddress, boolean replaced) {
    static final History NONE = new History(0, false, "", false, false);

    /**
     * Once the file has taken over an override's value, a rollback of that file must not revive it.
     */
    History afterLoading(String newConfigured) {
      return ended || applied.equals(newConfigured)
          ? new History(changeId, true, "", false, replaced)
          : NONE;
    }

    History endedFor(OverrideRecord override, boolean byReplacement) {
      return new History(override.changeId(), true, "", false, replaced || byReplacement);
    }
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

  private final String server;
  private final String firstAddress;

  /** The key of its override, or empty while the server is not replicated. */
  private String key = "";

  /** The key that the server's address would have, if it comes from DNS. Otherwise empty. */
  private String addressKey = "";

  /** The fixed address of a server that its file disables. Otherwise empty. */
  private String spareAddress = "";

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

  private History history = History.NONE;

  /**
   * Whether an operator changed the value before ssyncd first read the process. It is not saved.
   */
  private boolean changedBeforeFirstRead;

  /** When an operator last changed the value here. It is not saved. */
  private long commandedMs;

  // The results of the last review. They are not saved.
  private @Nullable OverrideRecord override;
  private Relevance relevance = Relevance.CURRENT;

  /** Whether the override is recent, and the last review was its first. */
  private boolean justArrived;

  /** When {@link ServerInstance#REPLACEMENT_GRACE} ends, if it is running. */
  private long obsoleteMs = Long.MAX_VALUE;

  private ServerSetting(ServerRow row, String name) {
    this.backend = new Scope(Kind.HAPROXY_SERVER, row.backend());
    this.server = row.name();
    this.name = name;
    this.configured =
        name.equals(WEIGHT) ? row.configuredWeight() : row.isDisabledInFile() ? MAINTENANCE : READY;
    this.firstAddress = row.address();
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
      setting.history =
          before.configured.equals(setting.configured)
              ? before.history
              : before.history.afterLoading(setting.configured);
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
        previous == null || previous.override == null ? 0 : previous.override.changedMs();
    return new ServerInstance(
        row.target(), Math.max(knownMs, read.previousMs() - 1), read.nowMs(), cause);
  }

  private boolean hasTargetOf(ServerRow row) {
    return instance != null
        ? instance.target().equals(row.target())
        : !row.dnsName().isEmpty() || firstAddress.equals(row.address());
  }

  ServerSetting(FieldReader from) {
    backend = new Scope(Kind.HAPROXY_SERVER, from.readUtf8());
    server = from.readLatin1();
    name = from.readLatin1();
    configured = from.readLatin1();
    firstAddress = from.readLatin1();
    key = from.readLatin1();
    value = from.readLatin1();
    planned = from.readLatin1();
    awaitsEnabling = from.readBoolean();
    // This holds for a state file of release 1.2.0. A later one has a history of its own.
    history = new History(0, false, value, !value.equals(configured), false);
  }

  void encode(FieldWriter to) {
    to.writeUtf8(backend.name());
    Stream.of(server, name, configured, firstAddress, key, value, planned).forEach(to::writeLatin1);
    to.writeBoolean(awaitsEnabling);
  }

  /** Writes the fields that the state files of release 1.2.0 lack. */
  void encodeHistory(FieldWriter to) {
    to.writeAll(Stream.ofNullable(instance).toList(), each -> each.encode(to));
    to.writeBoolean(reach == Reach.NONE).writeBoolean(unmanaged).writeLatin1(commanded);
    to.writeI64(history.changeId()).writeBoolean(history.ended()).writeLatin1(history.applied());
    to.writeBoolean(history.anyAddress()).writeBoolean(history.replaced());
  }

  void decodeHistory(FieldReader from) {
    from.forEachItem(() -> instance = ServerInstance.decode(from));
    reach = from.readBoolean() ? Reach.NONE : reach;
    unmanaged = from.readBoolean();
    commanded = from.readLatin1();
    history =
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
    return key;
  }

  String target() {
    return instance == null ? firstAddress : instance.target();
  }

  String fullName() {
    return backend.name() + "/" + server;
  }

  /** Returns the keys of the overrides that can apply. */
  List<String> keys() {
    return Stream.of(key, addressKey).filter(each -> !each.isEmpty()).toList();
  }

  /**
   * Returns whether a script has given a disabled server another address. Addresses are not
   * replicated, so the same name can mean another machine, or a placeholder, on other balancers.
   */
  private boolean isReaddressed() {
    return !spareAddress.isEmpty() && !spareAddress.equals(firstAddress);
  }

  /**
   * Accepts a new row, and reports an operator's change.
   *
   * @param identity see {@link ServerRow#identify}; empty if the server has none
   * @param firstRow whether this setting was created from the row
   * @param wanted the overrides of the backend
   */
  void update(
      ServerRow row,
      String identity,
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
      history = History.NONE;
      value = newValue.equals(MAINTENANCE) ? newValue : value;
    } else if (reach == Reach.NONE && newReach != Reach.NONE && unmanaged) {
      // The settings now name the backend, so a change that is in force here applies everywhere.
      value = configured;
    }
    reach = newReach;
    spareAddress = row.isDisabledInFile() && row.dnsName().isEmpty() ? row.address() : "";
    String newKey = identity.isEmpty() || isReaddressed() ? "" : identity + " " + name;
    // A slot that DNS has given another address keeps its state, which then belongs to no override.
    boolean sameServer = !newKey.isEmpty() && (firstRow || newKey.equals(key));
    history = sameServer ? history : History.NONE;
    key = newKey;
    addressKey = key.isEmpty() || row.dnsName().isEmpty() ? "" : row.address() + " " + name;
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
                && !history.anyAddress()
                && !keyIn(wanted).equals(addressKey);
        to.accept(
            new RuntimeState.Change(
                backend,
                keyIn(wanted),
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
    return Occurrence.ofSetting(ofValue, name.equals(STATE) ? spareAddress : "");
  }

  /**
   * Decides what the override of {@link #key} means for this server.
   *
   * @param self this member's name
   * @param historyLost whether only the override's own list can tell that it has ended here
   */
  void review(@Nullable OverrideRecord found, String self, boolean historyLost, long nowMs) {
    // Each balancer that follows changes the record, and thereby restarts the grace period.
    long previousObsoleteMs =
        found != null && override != null && found.supersededOn().equals(override.supersededOn())
            ? obsoleteMs
            : Long.MAX_VALUE;
    boolean wasObsolete = relevance == Relevance.OBSOLETE;
    obsoleteMs = Long.MAX_VALUE;
    override = found;
    justArrived =
        found != null
            && found.changeId() != history.changeId()
            && nowMs - found.changedMs() < ServerInstance.NEXT_SERVER_MS;
    if (instance == null || found == null || found.occurrences().isEmpty()) {
      history = History.NONE;
      commanded = "";
      relevance = Relevance.CURRENT;
      return;
    }
    if (historyLost && !found.isReversion() && found.supersededOn().contains(self)) {
      history = history.endedFor(found, /* byReplacement= */ false);
    }
    relevance = judge(instance, found);
    if (relevance != Relevance.ENDED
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
      obsoleteMs =
          Math.min(previousObsoleteMs, nowMs + ServerInstance.REPLACEMENT_GRACE.toMillis());
    }
    relevance = nowMs < obsoleteMs ? Relevance.REPLACED : Relevance.OBSOLETE;
    if (relevance == Relevance.OBSOLETE && !wasObsolete) {
      log.info(
          "{} was added again and enabled here, but not on all balancers. The others now return to"
              + " its configured {}.",
          fullName(),
          name);
    }
  }

  private Relevance judge(ServerInstance own, OverrideRecord found) {
    boolean known = found.changeId() == history.changeId();
    // A spare server accepts the override so that hasFailed reports it.
    boolean forOtherServer =
        reach != Reach.ANY_ADDRESS
            && own.hasOtherAddressThan(found)
            && !((reach == Reach.SAME_OR_PERMANENT_ADDRESS || !spareAddress.isEmpty())
                && own.differsPermanentlyFrom(found));
    if (forOtherServer && !known) {
      return history.applied().isEmpty() || history.applied().equals(configured)
          ? Relevance.ENDED
          : Relevance.DISPLACING;
    }
    boolean older = !known && own.isNewerThan(found);
    String newValue = found.occurrences().get(0).value();
    boolean scriptHasPassed =
        found.isReplacedAtOrigin()
            && !commanded.equals(newValue)
            && (history.replaced() || own.wasAddedJustBefore(found));

    if (forOtherServer || older || scriptHasPassed || (known && history.ended())) {
      history = history.endedFor(found, older && !found.isReversion());
      return Relevance.ENDED;
    }
    boolean applies =
        !found.isReversion() && (found.replaces(List.of(configured)) || newValue.equals(value));
    history =
        new History(
            found.changeId(),
            false,
            applies ? newValue : "",
            applies && ServerInstance.targetOf(found).isEmpty(),
            history.replaced());
    commanded = commanded.equals(newValue) ? commanded : "";
    // A reversion that waits for an unreachable balancer must not undo a later local change.
    unmanaged &= known && !applies;
    return Relevance.CURRENT;
  }

  Relevance relevance() {
    return relevance;
  }

  /** Returns when {@link #review} must be repeated although nothing has changed. */
  long nextReviewMs() {
    return relevance == Relevance.OBSOLETE ? Long.MAX_VALUE : obsoleteMs;
  }

  /**
   * Returns whether this is the state of a server that receives clients unless an override holds
   * it.
   */
  boolean isNormallyInService() {
    return configured.equals(READY)
        && !key.isEmpty()
        && !awaitsEnabling
        && (!unmanaged || value.equals(READY));
  }

  /** Returns whether an override holds the server in maintenance or drains it, or is about to. */
  boolean isHeld() {
    return isNormallyInService()
        && (relevance == Relevance.DISPLACING
            || (relevance == Relevance.CURRENT && override != null && !override.isReversion()));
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
    return history.applied().isEmpty() ? excludesServer() : excludesServer(history.applied());
  }

  /** Ends the override here if it would take the server out of service. */
  void keepInService() {
    if (override != null && willExcludeServer()) {
      log.warn(
          "{} stays in service. Its override was missing after a reload, and the backend's other"
              + " servers were disabled meanwhile. Repeat the command if it should still apply.",
          fullName());
      history = history.endedFor(override, /* byReplacement= */ false);
      relevance = Relevance.ENDED;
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
    if (isHeld()
        && commanded.isEmpty()
        && override != null
        && (relevance == Relevance.DISPLACING
            || override.isReplacedAtOrigin()
            || (isHeldAfterAddition() && ((justArrived && !visited) || override.hasEndedAtOrigin()))
            || (lastResort && override.hasEndedAtOrigin()))) {
      log.warn(
          "{} returns to service, because {} is replacing servers, and this balancer has too"
              + " few other servers. Replace each server on all balancers before the next.",
          fullName(),
          override.member());
      history = history.endedFor(override, /* byReplacement= */ false);
      relevance = Relevance.ENDED;
    }
  }

  /** Until DNS responds, all slots of a template can have one address, and follow its override. */
  private String keyIn(Map<String, Occurrence> wanted) {
    return !wanted.containsKey(key) && wanted.containsKey(addressKey) ? addressKey : key;
  }

  private String wantedValue(Map<String, Occurrence> wanted) {
    Occurrence applying = wanted.get(keyIn(wanted));
    if (applying != null && !isForOtherAddress(applying)) {
      return applying.value();
    }
    return unmanaged
        ? value
        : relevance == Relevance.DISPLACING && !history.applied().isEmpty()
            ? history.applied()
            : configured;
  }

  /** Enabling a placeholder would send clients nowhere. */
  private boolean isForOtherAddress(Occurrence wanted) {
    return !wanted.anchor().key().isEmpty()
        && !spareAddress.isEmpty()
        && !wanted.anchor().key().equals(spareAddress);
  }

  boolean isOutdated(Map<String, Occurrence> wanted) {
    String wantedValue = wantedValue(wanted);
    refused = refused.equals(wantedValue) ? refused : "";
    return !key.isEmpty() && !awaitsEnabling && refused.isEmpty() && !wantedValue.equals(value);
  }

  boolean hasFailed(Map<String, Occurrence> wanted) {
    Occurrence applying = wanted.get(key);
    return !refused.isEmpty() || (applying != null && isForOtherAddress(applying));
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
            && !key.isEmpty()
            && !unmanaged
            && !value.equals(READY)
            && !value.equals(configured);
    return held ? Optional.of(fullName() + " (" + value + ")") : Optional.empty();
  }

  /** Says why the value is not replicated. */
  Optional<String> describeExclusion() {
    if (!isReaddressed() && (!unmanaged || value.equals(configured))) {
      return Optional.empty();
    }
    return Optional.of(
        fullName()
            + (reach == Reach.NONE && !isReaddressed()
                ? " (each balancer has its own)"
                : isReaddressed()
                    ? " (address set at run time)"
                    : " (keeps the value that it had at its old address)"));
  }
}
