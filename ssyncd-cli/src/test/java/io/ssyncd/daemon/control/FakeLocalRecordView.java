package io.ssyncd.daemon.control;

import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.HostRecords;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.sink.nft.NftEndpoints;
import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.sink.recent.RecentEndpoints;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.pound.PoundLinkConfig;
import io.ssyncd.source.pound.ShownPlace;
import io.ssyncd.source.recent.RecentConfig;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Simulates a host whose Pound has one listener on port 443 with two services, one named {@code
 * web} and one unnamed. Both have the backends 10.0.0.10:8080 and 10.0.0.11:8081. A session
 * identifies its service and backend either by stable numeric labels or by their positions in
 * pound.cfg.
 */
public final class FakeLocalRecordView implements HostRecords {
  /** The endpoint factories of the three built-in record kinds: http, recent and nft. */
  public static final List<EndpointFactory> KINDS =
      List.of(
          new PoundEndpoints(PoundLinkConfig::of, Map.of(), "", Map.of(), Optional.empty()),
          new RecentEndpoints(RecentConfig.defaults(), null),
          new NftEndpoints(
              new NftConfig(
                  new MapGlobs(List.of()), Duration.ofSeconds(1), 10, false, Map.of(), Map.of()),
              List.of()));

  static final long PORT_443 = 0x8000_0000L + 443;
  public static final long WEB = 0xdead_beefL;
  public static final long UNNAMED = 0x1234_5678L;

  /** The label of a Pound service that is not configured on the simulated host. */
  public static final long UNKNOWN_SERVICE = 0x0bad_f00dL;

  private static final List<String> NAMES = List.of("web", "");
  private static final List<Long> SERVICES = List.of(WEB, UNNAMED);
  private static final List<Long> BACKENDS = List.of(backend(0), backend(1));

  /** The number of service and backend lookups made so far. */
  public int lookupCount;

  /**
   * Returns a converter that formats records as JSON using the simulated host's services and
   * backends.
   */
  public static RecordJsonConverter json() {
    return new RecordJsonConverter(new ConfiguredRecordKinds(KINDS), new FakeLocalRecordView());
  }

  /**
   * Returns a redactor for a caller who may not see the session keys that the predicate marks as
   * secret.
   */
  public static SecretRedactor redactor(Predicate<SessionKey> secret) {
    return new SecretRedactor(secret, json(), false, false);
  }

  /** Returns the stable numeric label of the backend at the given position in pound.cfg. */
  static long backend(int position) {
    return 0xaaaa_0000L + position;
  }

  /**
   * Returns a session that identifies its listener, service and backend by stable numeric labels.
   */
  public static HttpSession session(long service, String key, int backend) {
    return new HttpSession(
        new HttpKey("shop", PORT_443, service, Bytes.utf8(key)),
        backend(backend),
        Bytes.utf8("10.0.0." + (10 + backend)),
        1_700_000_000_000L);
  }

  /**
   * Returns a session that identifies its listener, service and backend by their positions in
   * pound.cfg.
   */
  public static HttpSession sessionByPosition(int service, String key, int backend) {
    return new HttpSession(
        new HttpKey("shop", 0, service, Bytes.utf8(key)),
        backend,
        Bytes.utf8("10.0.0." + (10 + backend)),
        1_700_000_000_000L);
  }

  @Override
  public Optional<SessionKey> here(SessionKey stored) {
    return stored instanceof HttpKey key && service(key) >= 0
        ? Optional.of(new HttpKey(key.farm(), 0, service(key), key.key()))
        : Optional.empty();
  }

  @Override
  public Optional<SessionRecord> here(SessionRecord stored) {
    HttpSession session = (HttpSession) stored;
    int backend = position(BACKENDS, session.backend());
    return here(session.key())
        .filter(key -> backend >= 0)
        .map(
            key ->
                new HttpSession((HttpKey) key, backend, session.address(), session.lastAccessMs()));
  }

  @Override
  public Fields part(SessionKey stored) {
    lookupCount++;
    int service = stored instanceof HttpKey key ? service(key) : -1;
    return service < 0
        ? Fields.NONE
        : ShownPlace.service(0, service, 443L, NAMES.get(service), true);
  }

  @Override
  public Fields target(SessionRecord stored) {
    lookupCount++;
    return stored instanceof HttpSession
        ? here(stored)
            .map(its -> (HttpSession) its)
            .map(its -> ShownPlace.backend(its, 8080 + its.backend(), true))
            .orElse(Fields.NONE)
        : Fields.NONE;
  }

  private static int service(HttpKey key) {
    return key.listener() == 0 || key.listener() == PORT_443
        ? position(SERVICES, key.service())
        : -1;
  }

  private static int position(List<Long> labels, long number) {
    return number < labels.size() ? (int) number : labels.indexOf(number);
  }
}
