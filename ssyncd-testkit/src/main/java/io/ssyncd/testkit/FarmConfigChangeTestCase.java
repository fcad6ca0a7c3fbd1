package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Farm.SimulatedBackend;
import io.ssyncd.pound.standin.Farm.SimulatedService;
import io.ssyncd.pound.standin.SimulatorSessionType;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A test case in which an operator edits a farm's pound.cfg. Afterwards every client must still
 * reach its previous backend, if that backend still exists.
 *
 * @param name the name of the test case and its farm
 * @param before the initial configuration of all balancers
 * @param after the edited configuration
 * @param poundsToRestart which Pounds are restarted once all balancers have the edited file
 */
public record FarmConfigChangeTestCase(
    String name, Farm before, Farm after, PoundsToRestart poundsToRestart) {
  /**
   * Selects which members' Pounds the test restarts after it edits pound.cfg and before it triggers
   * a failover.
   */
  public enum PoundsToRestart {
    /** The test neither rewrites pound.cfg nor restarts any Pound. */
    UNTOUCHED,
    NOBODY,
    STANDBYS,
    LEADER,
    ALL;

    public boolean includesLeader() {
      return this == LEADER || this == ALL;
    }

    public boolean includesStandbys() {
      return this == STANDBYS || this == ALL;
    }
  }

  private static final int TTL_SECONDS = 1200;
  private static final int BACKENDS = 3;
  private static final int FIRST_BACKEND_PORT = 8000;

  private static final int FIRST_BACKEND_HOST = 11;

  /**
   * The last octet of the IP address of a global service's first backend. A global service is one
   * that pound.cfg declares outside any listener.
   *
   * <p>Pound reports a global service's sessions as if they belonged to the first ordinary service.
   * The two services therefore need different backend addresses, so that ssyncd can tell them
   * apart.
   */
  private static final int GLOBAL_SERVICE_FIRST_HOST = 21;

  private static final int ADDED_SERVICE_PORT_OFFSET = 60;
  private static final int GLOBAL_SERVICE_PORT_OFFSET = 70;

  /**
   * Returns all test cases. Each farm has one listener, with a service for each session type under
   * test.
   *
   * @param address the address on which Pound listens
   * @param firstPort the first farm's port; later farms use consecutive ports
   * @param backendAddressPrefix the prefix of the backend addresses, such as {@code 10.213.0.}
   */
  public static List<FarmConfigChangeTestCase> allTestCases(
      String address, int firstPort, String backendAddressPrefix) {
    return new TestCaseBuilder(address, firstPort, backendAddressPrefix).all;
  }

  /**
   * Returns whether the backend still exists after the change, so that its clients must still reach
   * it.
   *
   * @param path the service's URL path
   * @param backend the backend's {@linkplain #backendAddressAndPort address and port}
   */
  public boolean backendExistsAfterChange(String path, String backend) {
    return after.listeners().stream()
        .flatMap(listener -> listener.services().stream())
        .filter(now -> now.path().equals(path))
        .flatMap(now -> now.backends().stream())
        .anyMatch(now -> backendAddressAndPort(now).equals(backend));
  }

  /** Returns the backends of all of the farm's services, including global services. */
  public static Set<SimulatedBackend> allBackendsOf(Farm farm) {
    return Stream.concat(
            farm.listeners().stream().flatMap(listener -> listener.services().stream()),
            farm.globalServices().stream())
        .flatMap(service -> service.backends().stream())
        .collect(Collectors.toSet());
  }

  /**
   * Returns a backend's {@code address:port}, which its test server also sends as the response
   * body.
   */
  public static String backendAddressAndPort(SimulatedBackend backend) {
    return backend.address() + ":" + backend.port();
  }

  private static final class TestCaseBuilder {
    private final String address;
    private final int firstPort;
    private final String network;
    private final List<FarmConfigChangeTestCase> all = new ArrayList<>();

    TestCaseBuilder(String address, int firstPort, String network) {
      this.address = address;
      this.firstPort = firstPort;
      this.network = network;
      List<SimulatedService> services = createServicePerSessionType(1);
      addTestCase("nothing-changed", services, all -> all, PoundsToRestart.UNTOUCHED);
      addTestCase("touched", services, all -> all, PoundsToRestart.NOBODY);
      addTestCase(
          "changed-not-restarted", services, this::prependApiService, PoundsToRestart.NOBODY);
      addTestCase("service-first", services, this::prependApiService, PoundsToRestart.STANDBYS);
      addTestCase(
          "services-swapped", services, TestCaseBuilder::reversedCopy, PoundsToRestart.STANDBYS);
      addTestCase(
          "unnamed-swapped",
          removeServiceNames(services),
          TestCaseBuilder::reversedCopy,
          PoundsToRestart.STANDBYS);
      addTestCase(
          "backend-first",
          services,
          all -> changeBackendsOfEachService(all, this::prependBackend),
          PoundsToRestart.STANDBYS);
      addTestCase(
          "backend-out",
          services,
          all -> changeBackendsOfEachService(all, TestCaseBuilder::dropFirstBackend),
          PoundsToRestart.STANDBYS);
      addTestCase(
          "shared-address",
          createServicePerSessionType(0),
          all -> changeBackendsOfEachService(all, TestCaseBuilder::reversedCopy),
          PoundsToRestart.STANDBYS);
      addTestCase(
          "leader-restarted", services, this::prependNewServiceAndBackends, PoundsToRestart.LEADER);
      addTestCase(
          "all-restarted", services, this::prependNewServiceAndBackends, PoundsToRestart.ALL);
      List<SimulatedService> global =
          List.of(
              createService(
                  "everything",
                  SimulatorSessionType.COOKIE,
                  GLOBAL_SERVICE_PORT_OFFSET,
                  GLOBAL_SERVICE_FIRST_HOST,
                  1));
      addTestCase(
          "global-service", services, global, this::prependApiService, PoundsToRestart.STANDBYS);
    }

    private void addTestCase(
        String name,
        List<SimulatedService> initialServices,
        UnaryOperator<List<SimulatedService>> change,
        PoundsToRestart poundsToRestart) {
      addTestCase(name, initialServices, List.of(), change, poundsToRestart);
    }

    private void addTestCase(
        String testCaseName,
        List<SimulatedService> initialServices,
        List<SimulatedService> globalServices,
        UnaryOperator<List<SimulatedService>> change,
        PoundsToRestart poundsToRestart) {
      all.add(
          new FarmConfigChangeTestCase(
              testCaseName,
              createFarm(testCaseName, initialServices, globalServices),
              createFarm(testCaseName, change.apply(initialServices), globalServices),
              poundsToRestart));
    }

    private Farm createFarm(
        String name, List<SimulatedService> services, List<SimulatedService> globalServices) {
      int port = firstPort + all.size();
      return new Farm(
          name, List.of(new Farm.SimulatedListener(address, port, services)), globalServices);
    }

    /**
     * Returns one service for each session type under test.
     *
     * @param addressStepBetweenBackends 1 gives each backend its own address; 0 makes backends
     *     differ only by port
     */
    private List<SimulatedService> createServicePerSessionType(int addressStepBetweenBackends) {
      return List.of(
          createService("cookie", SimulatorSessionType.COOKIE, 0, addressStepBetweenBackends),
          createService("url", SimulatorSessionType.URL, 10, addressStepBetweenBackends),
          createService("address", SimulatorSessionType.IP, 20, addressStepBetweenBackends),
          createService("header", SimulatorSessionType.HEADER, 30, addressStepBetweenBackends),
          createService("basic", SimulatorSessionType.BASIC, 40, addressStepBetweenBackends));
    }

    private SimulatedService createService(
        String name,
        SimulatorSessionType type,
        int backendPortOffset,
        int addressStepBetweenBackends) {
      return createService(
          name, type, backendPortOffset, FIRST_BACKEND_HOST, addressStepBetweenBackends);
    }

    private SimulatedService createService(
        String name,
        SimulatorSessionType type,
        int backendPortOffset,
        int lastOctetOfFirstBackend,
        int addressStepBetweenBackends) {
      List<SimulatedBackend> backends = new ArrayList<>();
      for (int b = 0; b < BACKENDS; b++) {
        backends.add(
            createBackend(
                lastOctetOfFirstBackend + b * addressStepBetweenBackends, backendPortOffset + b));
      }
      String id = type.requiresIdDirective() ? "client" : "";
      return new SimulatedService(name, type, id, TTL_SECONDS, backends, null, "/" + name + "/");
    }

    private SimulatedBackend createBackend(int lastAddressOctet, int portOffset) {
      return SimulatedBackend.of(network + lastAddressOctet, FIRST_BACKEND_PORT + portOffset);
    }

    private List<SimulatedService> prependApiService(List<SimulatedService> services) {
      List<SimulatedService> more = new ArrayList<>(services);
      more.add(0, createService("api", SimulatorSessionType.HEADER, ADDED_SERVICE_PORT_OFFSET, 1));
      return more;
    }

    private List<SimulatedService> prependNewServiceAndBackends(List<SimulatedService> services) {
      return prependApiService(changeBackendsOfEachService(services, this::prependBackend));
    }

    private List<SimulatedBackend> prependBackend(List<SimulatedBackend> backends) {
      List<SimulatedBackend> more = new ArrayList<>(backends);
      int port = backends.get(0).port() - FIRST_BACKEND_PORT + BACKENDS;
      more.add(0, createBackend(FIRST_BACKEND_HOST + BACKENDS, port));
      return more;
    }

    private static List<SimulatedBackend> dropFirstBackend(List<SimulatedBackend> backends) {
      return backends.subList(1, backends.size());
    }

    private static <T> List<T> reversedCopy(List<T> items) {
      List<T> all = new ArrayList<>(items);
      Collections.reverse(all);
      return all;
    }

    private static List<SimulatedService> changeBackendsOfEachService(
        List<SimulatedService> services, UnaryOperator<List<SimulatedBackend>> change) {
      return services.stream()
          .map(one -> copyService(one, one.name(), change.apply(one.backends())))
          .toList();
    }

    private static List<SimulatedService> removeServiceNames(List<SimulatedService> services) {
      return services.stream().map(one -> copyService(one, "", one.backends())).toList();
    }

    private static SimulatedService copyService(
        SimulatedService original, String name, List<SimulatedBackend> backends) {
      return new SimulatedService(
          name,
          original.type(),
          original.id(),
          original.ttlSeconds(),
          backends,
          original.emergency(),
          original.path());
    }
  }
}
