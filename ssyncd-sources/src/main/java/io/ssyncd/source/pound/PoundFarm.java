package io.ssyncd.source.pound;

import io.ssyncd.node.Fields;
import io.ssyncd.node.Reason;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.Service;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A farm as a pound.cfg describes it, and the way between the positions that its Pound counts by
 * and the labels that replicated sessions carry. Immutable.
 *
 * <p>Sessions of clusters that were first formed by the first release may carry positions still:
 * they mean the same here as long as the address at that place does.
 */
public final class PoundFarm {
  private final FarmConfig config;
  private final FarmLabels labels;
  private final FarmLabels parts;
  private final List<ServiceNames> names;
  private final List<Backend> globalBackends;
  private final String text;
  private final Instant changed;
  private final long longestTtlMs;
  private final long shortestTtlMs;

  /**
   * @param names what the services of listeners are known by
   * @param globalBackends of services outside of listeners that keep sessions
   * @param text the lines that matter to sessions
   * @param changed when the file or one that it includes was last changed
   */
  PoundFarm(
      FarmConfig config,
      List<ServiceNames> names,
      List<Backend> globalBackends,
      String text,
      Instant changed) {
    this.config = config;
    this.labels = FarmLabels.ofSessions(config, names);
    this.parts = new FarmLabels(config, names);
    this.names = List.copyOf(names);
    this.globalBackends = List.copyOf(globalBackends);
    this.text = text;
    this.changed = changed;
    LongSummaryStatistics ttls =
        config.listeners().stream()
            .flatMap(listener -> listener.services().stream())
            .filter(Service::keepsSessions)
            .mapToLong(service -> service.ttl().toMillis())
            .summaryStatistics();
    this.longestTtlMs = Math.max(0, ttls.getMax());
    this.shortestTtlMs = ttls.getMin();
  }

  /** How long a session of the farm may live unused. */
  long longestTtlMs() {
    return longestTtlMs;
  }

  /** {@link Long#MAX_VALUE} if no service keeps sessions. */
  long shortestTtlMs() {
    return shortestTtlMs;
  }

  /**
   * Reads a farm's pound.cfg and what it includes, and refuses that of another farm.
   *
   * @throws FarmConfigException if it cannot be read, or Pound would not start with it, or it names
   *     no farm, or not this one
   */
  static PoundFarm read(Path file, String farm) throws FarmConfigException {
    PoundFarm read = new FarmConfigReader(file).read();
    String name = read.config.name();
    if (!name.equals(farm) && !withoutBlanksAndQuotes(name).equals(farm)) {
      String named =
          name.isEmpty()
              ? "the file has no Name directive"
              : "the file's Name directive is \"" + name + "\"";
      String why =
          name.indexOf('#') < 0
              ? ""
              : " (Pound treats the rest of the line, including a comment, as the name)";
      throw new FarmConfigException(file + ": " + named + ", but the farm is named " + farm + why);
    }
    return read;
  }

  /** A farm's name as people mean it, who do not see the blanks behind it. */
  private static String withoutBlanksAndQuotes(String name) {
    String text = name.strip();
    return text.length() > 2 && text.startsWith("\"") && text.endsWith("\"")
        ? text.substring(1, text.length() - 1)
        : text;
  }

  /** What the file says. */
  public FarmConfig config() {
    return config;
  }

  String text() {
    return text;
  }

  Instant changed() {
    return changed;
  }

  /** Whether positions mean the same by either, and sessions live as long. */
  boolean saysTheSameAs(PoundFarm other) {
    return config.listeners().equals(other.config.listeners())
        && names.equals(other.names)
        && globalBackends.equals(other.globalBackends);
  }

  // ---- services whether they keep sessions or not, for {@link Maintenance} ----

  /** The label of a listener. */
  long portLabel(int listener) {
    String name = config.listeners().get(listener).name();
    return HttpKey.FIRST_LABEL + Long.parseLong(name.substring(name.lastIndexOf(':') + 1));
  }

  /** Whether there is one listener of that label. */
  boolean isOnlyOn(long portLabel) {
    return IntStream.range(0, config.listeners().size())
            .filter(listener -> portLabel(listener) == portLabel)
            .count()
        == 1;
  }

  /** The service at these positions with its labels; null if there is none. */
  FarmLabels.@Nullable Labelled part(int listener, int service) {
    return parts.at(listener, service);
  }

  /** Whether the file marks it as disabled; listeners cannot be. */
  boolean isDisabled(PoundState.Part part) {
    return part.backend() >= 0
        ? config
            .listeners()
            .get(part.listener())
            .services()
            .get(part.service())
            .backends()
            .get(part.backend())
            .disabled()
        : part.service() >= 0
            && names.stream()
                .anyMatch(
                    each ->
                        each.listener() == part.listener()
                            && each.service() == part.service()
                            && each.disabled());
  }

  /** A part for people. */
  String named(PoundState.Part part) {
    String port = "port " + (portLabel(part.listener()) - HttpKey.FIRST_LABEL);
    if (part.service() < 0) {
      return port;
    }
    Service service = config.listeners().get(part.listener()).services().get(part.service());
    String name = service.name().isEmpty() ? "service " + part.service() : service.name();
    if (part.backend() < 0) {
      return port + " " + name;
    }
    Backend backend = service.backends().get(part.backend());
    return port + " " + name + " " + backend.address() + ":" + backend.port();
  }

  // ---- from Pound to the cluster ----

  /** A session as the cluster is told of it; empty if its service or backend is not known here. */
  public Optional<HttpSession> labelled(HttpSession told) {
    FarmLabels.Labelled service = labels.at(told.key().listener(), told.key().service());
    // Another address than the backend's is that of an Emergency, which Pound tells as backend 0.
    if (service == null || config.misplacement(told).isPresent()) {
      return Optional.empty();
    }
    return Optional.of(
        new HttpSession(
            service.key(told.key()),
            service.backendLabels[(int) told.backend()],
            told.address(),
            told.lastAccessMs()));
  }

  /** The key of a session as the cluster knows it; empty if its service is not known here. */
  public Optional<HttpKey> labelled(HttpKey positions) {
    return Optional.ofNullable(labels.at(positions.listener(), positions.service()))
        .map(service -> service.key(positions));
  }

  /**
   * Whether Pound may mean a session of a service outside of listeners: it tells of all of these as
   * of the first backend of listener 0, service 0.
   */
  boolean mayBeGlobal(HttpSession told) {
    HttpKey key = told.key();
    if (globalBackends.isEmpty() || !isFirstService(key) || told.backend() != 0) {
      return false;
    }
    Service first = config.service(key);
    return first == null
        || first.backends().isEmpty()
        || !first.backends().get(0).isAnnouncedAs(told.address())
        || globalBackends.stream().anyMatch(global -> global.isAnnouncedAs(told.address()));
  }

  /** Whether Pound may mean a session of such a service by that deletion. */
  boolean mayBeGlobal(Frame.Delete deleted, @Nullable HttpSession known) {
    return !globalBackends.isEmpty()
        && isFirstService(deleted.key())
        && deleted.backend() == 0
        && (known == null || known.backend() != 0);
  }

  private static boolean isFirstService(HttpKey key) {
    return key.listener() == 0 && key.service() == 0;
  }

  // ---- from the cluster to Pound ----

  /**
   * Where a replicated session belongs in this Pound.
   *
   * @param session with positions in the place of labels; null if it has no place
   * @param reason why it has none
   */
  public record Place(@Nullable HttpSession session, @Nullable Reason reason) {}

  /** The positions of a replicated session, whether it carries labels or positions. */
  public Place place(HttpSession session) {
    HttpKey key = session.key();
    if (!key.isLabelled()) {
      Optional<Reason> reason = config.misplacement(session);
      return new Place(reason.isPresent() ? null : session, reason.orElse(null));
    }
    FarmLabels.Labelled service = labels.named(key);
    if (service == null) {
      return new Place(null, whyNoService(session));
    }
    Integer backend = service.backends.get(session.backend());
    return backend == null
        ? new Place(null, Reason.UNKNOWN_BACKEND)
        : new Place(
            new HttpSession(
                service.positions(key), backend, session.address(), session.lastAccessMs()),
            null);
  }

  private Reason whyNoService(HttpSession session) {
    if (labels.isAmbiguous(session.key())) {
      return Reason.AMBIGUOUS_SERVICE;
    }
    boolean backendIsThere = labels.isBackend(session.key().listener(), session.backend());
    return backendIsThere ? Reason.RENAMED_SERVICE : Reason.UNKNOWN_SERVICE;
  }

  /**
   * Why a write would refuse a session; null if it would not. What has no place here is over when
   * it has outlived every service's TTL.
   */
  public @Nullable Reason refusal(HttpSession session, long nowMs) {
    Place place = place(session);
    HttpSession here = place.session();
    if (here != null) {
      return config.refusal(here, nowMs).orElse(null);
    }
    return session.lastAccessMs() < nowMs - longestTtlMs ? Reason.EXPIRED : place.reason();
  }

  /** Whether a replicated session has the label that it would be told by, or no place here. */
  boolean isNamedSo(HttpKey key) {
    if (!key.isLabelled()) {
      return false;
    }
    FarmLabels.Labelled service = labels.named(key);
    return service == null || service.label == key.service();
  }

  /** The key that Pound knows a replicated session by; null if its service has no place here. */
  public @Nullable HttpKey positions(HttpKey key) {
    if (!key.isLabelled()) {
      return config.service(key) == null ? null : key;
    }
    FarmLabels.Labelled service = labels.named(key);
    return service == null ? null : service.positions(key);
  }

  /** The port of a replicated session's listener, by its label; empty if it carries positions. */
  public static Optional<Integer> port(HttpKey key) {
    return key.isLabelled()
        ? Optional.of((int) (key.listener() - HttpKey.FIRST_LABEL))
        : Optional.empty();
  }

  /** The service of a replicated session; null if it has no place here. */
  public @Nullable Service service(HttpKey key) {
    HttpKey positions = positions(key);
    return positions == null ? null : config.service(positions);
  }

  /** The service of a replicated session, for people; nothing if it has no place here. */
  public Fields shown(HttpKey key) {
    HttpKey positions = positions(key);
    if (positions == null) {
      return Fields.NONE;
    }
    int listener = (int) positions.listener();
    int service = (int) positions.service();
    return ShownPlace.localService(
        listener,
        service,
        portLabel(listener) - HttpKey.FIRST_LABEL,
        config.listeners().get(listener).services().get(service).name());
  }

  /** The backend of a replicated session, for people; nothing if it has no place here. */
  public Fields shown(HttpSession session) {
    HttpSession placed = place(session).session();
    Service service = placed == null ? null : config.service(placed.key());
    return placed == null || service == null
        ? Fields.NONE
        : ShownPlace.localBackend(placed, service.backends().get((int) placed.backend()).port());
  }
}
