package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Fields;
import io.ssyncd.node.Reason;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests how replicated sessions are mapped to services and backends after pound.cfg changes. */
class PoundFarmTest {
  private static final String B1 = "10.0.0.1 8001";
  private static final String B2 = "10.0.0.1 8002";
  private static final String B3 = "10.0.0.1 8003";
  private static final String WEB = service("Service \"web\"", "URL \"^/\"", B1, B2);
  private static final String API = service("Service \"api\"", "URL \"^/api\"", B2, B3);
  private static final String OTHER = service("Service \"other\"", "URL \"^/other\"", B3);
  private static final String PLAIN = service("Service", "URL \"^/plain\"", B1, B2);

  @TempDir Path directory;

  private static String service(String head, String requests, String... backends) {
    StringBuilder text = new StringBuilder(head + "\n" + requests + "\n");
    text.append("Session\nType COOKIE\nID \"S\"\nTTL 300\nEnd\n");
    for (String backend : backends) {
      text.append(backend(backend, ""));
    }
    return text.append("End\n").toString();
  }

  private static String backend(String address, String more) {
    String[] parts = address.split(" ");
    return "BackEnd\nAddress " + parts[0] + "\nPort " + parts[1] + "\n" + more + "End\n";
  }

  private static String listener(String address, int port, String... services) {
    return "ListenHTTP\nAddress "
        + address
        + "\nPort "
        + port
        + "\n"
        + String.join("", services)
        + "End\n";
  }

  private static String on80(String... services) {
    return listener("0.0.0.0", 80, services);
  }

  private PoundFarm farm(String text) throws IOException, FarmConfigException {
    Path file = directory.resolve("shop.cfg");
    Files.writeString(file, "Name shop\n" + text);
    return PoundFarm.read(file, "shop");
  }

  private static HttpSession sessionAt(int listener, int service, int backend) {
    return new HttpSession(
        new HttpKey("shop", listener, service, Bytes.utf8("anna")),
        backend,
        Bytes.utf8("10.0.0.1"),
        5_000);
  }

  /**
   * Returns test cases with a description, the old and new configuration, and the new position or
   * rejection reason of a session on the first service's second backend.
   */
  static Stream<Arguments> changes() {
    String before = on80(WEB, API);
    return Stream.of(
        Arguments.of("nothing", before, before, "0/0/1"),
        Arguments.of("a comment", before, "# new\n" + before, "0/0/1"),
        Arguments.of("a service put first", before, on80(PLAIN, WEB, API), "0/1/1"),
        Arguments.of("services swapped", before, on80(API, WEB), "0/1/1"),
        Arguments.of("the service removed", before, on80(OTHER), Reason.UNKNOWN_SERVICE),
        Arguments.of(
            "the service removed, and another one has its backend",
            before,
            on80(API),
            Reason.RENAMED_SERVICE),
        Arguments.of(
            "the service renamed",
            before,
            on80(WEB.replace("\"web\"", "\"shop\"").replace("^/", "^/x"), API),
            Reason.RENAMED_SERVICE),
        Arguments.of(
            "a service that had no name gets one",
            on80(PLAIN, API),
            on80(API, PLAIN.replace("Service\n", "Service \"plain\"\n")),
            "0/1/1"),
        Arguments.of(
            "the service has no name where the file is from before it got one",
            on80(PLAIN.replace("Service\n", "Service \"plain\"\n"), API),
            on80(PLAIN, API),
            Reason.RENAMED_SERVICE),
        Arguments.of(
            "patterns of a named service changed",
            before,
            on80(API, WEB.replace("^/", "^/new")),
            "0/1/1"),
        Arguments.of(
            "patterns of one without a name changed",
            on80(PLAIN, API),
            on80(PLAIN.replace("plain", "new"), API),
            Reason.RENAMED_SERVICE),
        Arguments.of(
            "a second service of that name",
            before,
            on80(WEB, WEB.replace("^/", "^/second")),
            Reason.AMBIGUOUS_SERVICE),
        Arguments.of(
            "a service of that name on another port",
            before,
            on80(WEB, API) + listener("0.0.0.0", 81, WEB),
            "0/0/1"),
        Arguments.of(
            "the backend removed",
            before,
            on80(service("Service \"web\"", "URL \"^/\"", B1)),
            Reason.UNKNOWN_BACKEND),
        Arguments.of(
            "the backend's port changed",
            before,
            on80(service("Service \"web\"", "URL \"^/\"", B1, B3)),
            Reason.UNKNOWN_BACKEND),
        Arguments.of(
            "a backend put first",
            before,
            on80(service("Service \"web\"", "URL \"^/\"", B3, B1, B2)),
            "0/0/2"),
        Arguments.of(
            "backends swapped and a redirect put first",
            before,
            on80(service("Service \"web\"", "URL \"^/\"\nRedirect \"http://a.example/\"", B2, B1)),
            "0/0/1"),
        Arguments.of(
            "the backend listed twice",
            before,
            on80(service("Service \"web\"", "URL \"^/\"", B2, B1, B2)),
            "0/0/0"),
        Arguments.of(
            "the listener's address changed",
            before,
            listener("10.0.0.100", 80, WEB, API),
            "0/0/1"),
        Arguments.of(
            "the listener's port changed",
            before,
            listener("0.0.0.0", 81, WEB, API),
            Reason.UNKNOWN_SERVICE),
        Arguments.of(
            "a listener put first", before, listener("0.0.0.0", 443, WEB, API) + before, "1/0/1"),
        Arguments.of(
            "the same services on a second address",
            before,
            before + listener("10.0.0.100", 80, WEB, API),
            Reason.AMBIGUOUS_SERVICE),
        Arguments.of(
            "the service moved out of its listener",
            before,
            on80(OTHER) + WEB,
            Reason.UNKNOWN_SERVICE));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("changes")
  void configChangeNeverMapsSessionToADifferentServiceOrBackend(
      String change, String before, String after, Object expected) throws Exception {
    HttpSession session = farm(before).labelled(sessionAt(0, 0, 1)).orElseThrow();
    PoundFarm.Place place = farm(after).place(session);
    HttpSession here = place.session();
    assertThat(
            here == null
                ? place.reason()
                : here.key().listener() + "/" + here.key().service() + "/" + here.backend())
        .as(change)
        .isEqualTo(expected);
  }

  /**
   * Labels (stable service and backend IDs) are stored in the Raft logs of existing clusters, so
   * their values must never change.
   */
  @Test
  void stableServiceAndBackendIdsMatchThoseOfEarlierReleases() throws Exception {
    PoundFarm farm = farm(on80(WEB, PLAIN));
    List<String> labels = new ArrayList<>();
    for (int service = 0; service < 2; service++) {
      for (int backend = 0; backend < 2; backend++) {
        HttpSession session = farm.labelled(sessionAt(0, service, backend)).orElseThrow();
        labels.add(
            Long.toHexString(session.key().listener())
                + " "
                + Long.toHexString(session.key().service())
                + " "
                + Long.toHexString(session.backend()));
      }
    }
    // The labels derive from the SHA-256 of: name web, requests url "^/plain", 10.0.0.1:8001,
    // 10.0.0.1:8002
    assertThat(labels)
        .containsExactly(
            "80000050 84ace61f dca47a95",
            "80000050 84ace61f 3bc26077",
            "80000050 8304cfbd dca47a95",
            "80000050 8304cfbd 3bc26077");
  }

  @Test
  void identicalServicesAreDistinguishedByOrder() throws Exception {
    PoundFarm farm = farm(on80(PLAIN, PLAIN));
    for (int service = 0; service < 2; service++) {
      HttpSession session = farm.labelled(sessionAt(0, service, 1)).orElseThrow();
      assertThat(farm.place(session).session()).isEqualTo(sessionAt(0, service, 1));
    }
  }

  @Test
  void mapsSessionToTheEnabledBackendIfTwoShareAnAddress() throws Exception {
    HttpSession session = farm(on80(WEB)).labelled(sessionAt(0, 0, 1)).orElseThrow();
    String twice =
        service("Service \"web\"", "URL \"^/\"", B1)
            .replaceFirst("End\n$", backend(B2, "Disabled 1\n") + backend(B2, "") + "End\n");
    assertThat(farm(on80(twice)).place(session).session()).isEqualTo(sessionAt(0, 0, 2));
  }

  @Test
  void acceptsSessionOnlyIfItsBackendIsConfiguredWithTheSameAddress() throws Exception {
    PoundFarm farm = farm(on80(WEB, API));
    assertThat(farm.place(sessionAt(0, 1, 0)).session()).isEqualTo(sessionAt(0, 1, 0));
    assertThat(farm.place(sessionAt(0, 2, 0)).reason()).isEqualTo(Reason.UNKNOWN_SERVICE);
    assertThat(farm.place(sessionAt(1, 0, 0)).reason()).isEqualTo(Reason.UNKNOWN_LISTENER);
    assertThat(farm.place(sessionAt(0, 0, 2)).reason()).isEqualTo(Reason.UNKNOWN_BACKEND);
    assertThat(farm(on80(WEB.replace("10.0.0.1", "10.0.0.2"))).place(sessionAt(0, 0, 0)).reason())
        .isEqualTo(Reason.ADDRESS_CHANGED);
  }

  @Test
  void assignsNoStableIdsToSessionsOfEmergencyOrUnknownBackends() throws Exception {
    PoundFarm farm = farm(on80(WEB));
    HttpSession emergency =
        new HttpSession(sessionAt(0, 0, 0).key(), 0, Bytes.utf8("10.9.9.9"), 5_000);
    assertThat(farm.labelled(emergency)).isEmpty();
    assertThat(farm.labelled(sessionAt(0, 1, 0))).isEmpty();
    assertThat(farm.labelled(sessionAt(0, 0, 2))).isEmpty();
  }

  @Test
  void detectsSessionsThatMayBelongToAGlobalPoundService() throws Exception {
    String global = service("Service \"all\"", "URL \".*\"", "10.0.0.9 8001", B3);
    PoundFarm farm = farm(on80(WEB) + global);
    assertThat(farm.mayBelongToGlobalService(sessionAt(0, 0, 0)))
        .as("10.0.0.1 is a global backend's too")
        .isTrue();
    assertThat(farm.mayBelongToGlobalService(sessionAt(0, 0, 1)))
        .as("a global one's is always 0")
        .isFalse();
    assertThat(farm.mayBelongToGlobalService(sessionAt(0, 1, 0))).isFalse();
    assertThat(farm(on80(WEB)).mayBelongToGlobalService(sessionAt(0, 0, 0)))
        .as("there are none")
        .isFalse();
    PoundFarm apart = farm(on80(WEB) + service("Service", "URL \".*\"", "10.0.0.9 8001"));
    assertThat(apart.mayBelongToGlobalService(sessionAt(0, 0, 0)))
        .as("its address tells it apart")
        .isFalse();
    HttpKey key = sessionAt(0, 0, 0).key();
    assertThat(apart.mayBelongToGlobalService(new Frame.Delete(key, 0), sessionAt(0, 0, 1)))
        .as("a deletion of backend 0, where the session is on 1")
        .isTrue();
    assertThat(apart.mayBelongToGlobalService(new Frame.Delete(key, 1), sessionAt(0, 0, 1)))
        .isFalse();
  }

  @Test
  void describesServiceAndBackendOfASessionFromPoundConfig() throws Exception {
    PoundFarm farm = farm(on80(API, WEB));
    HttpSession session = farm.labelled(sessionAt(0, 1, 1)).orElseThrow();
    assertThat(farm.shown(session))
        .isEqualTo(ShownPlace.backend(sessionAt(0, 1, 1), 8002, true))
        .isNotEqualTo(ShownPlace.elsewhere(session));
    assertThat(farm.shown(session.key())).isEqualTo(ShownPlace.service(0, 1, 80L, "web", true));
    assertThat(farm(on80(API)).shown(session)).isEqualTo(Fields.NONE);
    assertThat(farm(on80(API)).shown(session.key())).isEqualTo(Fields.NONE);
  }
}
