package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Reason;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgReader;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the pound.cfg parser and the Pound simulator's independent parser assign the same
 * listener, service and backend IDs.
 */
class FarmConfigAgainstSimulatorTest {
  private static final List<String> ADDRESSES =
      List.of("10.0.0.1", "192.168.7.200", "::1", "2001:db8::1:0:0:2", "fe80::1:2");

  @TempDir Path dir;

  @Test
  void parsesRealisticConfigurationLikeThePoundSimulator() throws Exception {
    Path file = FarmConfigTest.resource("shop.cfg");

    assertAgreement(FarmConfig.read(file), PoundCfgReader.read(file));
  }

  @Test
  void parsesRandomConfigurationsLikeThePoundSimulator() throws Exception {
    Random random = Seed.random();
    for (int round = 0; round < 300; round++) {
      Farm farm = new Farm("f1", randomList(random, 4, l -> listener(random)), services(random, 2));
      Path file = Files.writeString(dir.resolve("f1.cfg"), PoundCfgWriter.write(farm, "Daemon 0"));

      FarmConfig config = FarmConfig.read(file, "f1");

      assertAgreement(config, farm);
      assertAgreement(config, PoundCfgReader.read(file));
    }
  }

  private static void assertAgreement(FarmConfig config, Farm farm) {
    assertThat(config.name()).isEqualTo(farm.name());
    assertThat(config.listeners()).hasSameSizeAs(farm.listeners());
    for (int l = 0; l < farm.listeners().size(); l++) {
      List<Farm.SimulatedService> services = farm.listeners().get(l).services();
      assertThat(config.listeners().get(l).services()).hasSameSizeAs(services);
      for (int s = 0; s < services.size(); s++) {
        FarmConfig.Service service = config.listeners().get(l).services().get(s);
        assertThat(service.name()).isEqualTo(services.get(s).name());
        assertThat(service.type().name()).isEqualTo(services.get(s).type().name());
        assertThat(service.ttl()).hasSeconds(services.get(s).ttlSeconds());
        assertThat(service.backends()).hasSameSizeAs(services.get(s).backends());
        for (int b = 0; b < service.backends().size(); b++) {
          assertAgreement(config, l, s, b, services.get(s).backends().get(b));
        }
      }
    }
  }

  /**
   * Asserts that a session on the backend is accepted, unless the backend is disabled or its
   * service has no sticky sessions.
   */
  private static void assertAgreement(
      FarmConfig config, int l, int s, int b, Farm.SimulatedBackend backend) {
    HttpKey key = new HttpKey("f1", l, s, Bytes.utf8("k"));
    HttpSession session = new HttpSession(key, b, Bytes.utf8(backend.address()), 1000);

    Optional<Reason> expected =
        config.ttl(key).isEmpty()
            ? Optional.of(Reason.UNKNOWN_SERVICE)
            : backend.disabled() ? Optional.of(Reason.DISABLED_BACKEND) : Optional.empty();

    assertThat(config.refusal(session, 1000)).isEqualTo(expected);
  }

  private static Farm.SimulatedListener listener(Random random) {
    return new Farm.SimulatedListener(randomElement(random, ADDRESSES), 80, services(random, 4));
  }

  private static List<Farm.SimulatedService> services(Random random, int most) {
    return randomList(random, most, s -> service(random, s));
  }

  private static Farm.SimulatedService service(Random random, int position) {
    SimulatorSessionType type = randomElement(random, List.of(SimulatorSessionType.values()));
    boolean kept = type != SimulatorSessionType.NONE;
    boolean named =
        type == SimulatorSessionType.COOKIE
            || type == SimulatorSessionType.URL
            || type == SimulatorSessionType.HEADER;
    return new Farm.SimulatedService(
        random.nextBoolean() ? "" : "service " + position,
        type,
        named ? "id" : "",
        kept ? (random.nextInt(5) == 0 ? -1 : 1 + random.nextInt(5000)) : 0,
        randomList(random, 5, b -> backend(random)),
        random.nextInt(4) == 0 ? backend(randomElement(random, ADDRESSES), random) : null);
  }

  private static Farm.SimulatedBackend backend(Random random) {
    return random.nextInt(6) == 0
        ? Farm.SimulatedBackend.of(Farm.SimulatedBackend.REDIRECT, 0)
        : backend(randomElement(random, ADDRESSES), random);
  }

  private static Farm.SimulatedBackend backend(String address, Random random) {
    return new Farm.SimulatedBackend(
        address, 1 + random.nextInt(65535), 1 + random.nextInt(9), random.nextInt(4) == 0);
  }

  private static <T> List<T> randomList(Random random, int most, IntFunction<T> one) {
    return IntStream.range(0, random.nextInt(most + 1)).mapToObj(one).toList();
  }

  private static <T> T randomElement(Random random, List<T> of) {
    return of.get(random.nextInt(of.size()));
  }
}
