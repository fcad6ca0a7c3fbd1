package io.ssyncd.log.atomix.codec;

import static org.assertj.core.api.Assertions.assertThat;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Registration;
import io.atomix.primitive.service.ServiceConfig;
import io.atomix.protocols.raft.partition.impl.RaftNamespaces;
import io.atomix.utils.serializer.Namespace;
import io.atomix.utils.serializer.Namespaces;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RaftKryoRegistrationsTest {
  private static final int REGISTRATION_ID_LIMIT = 2000;
  private static final String NEVER_SENT =
      " by io.ssyncd.log.atomix.codec.RaftKryoRegistrations$RejectingSerializer";

  /**
   * Lists Atomix's own Kryo registrations in a separate JVM, because loading them requires {@code
   * --add-opens}.
   */
  @Test
  void kryoRegistrationIdsMatchAtomix() throws Exception {
    Process atomix =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--add-opens=java.base/java.util.concurrent.atomic=ALL-UNNAMED",
                "--add-opens=java.base/java.util=ALL-UNNAMED",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                RaftKryoRegistrationsTest.class.getName())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    List<String> theirs =
        new String(atomix.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
            .lines()
            .filter(line -> line.startsWith("type "))
            .toList();
    assertThat(atomix.waitFor()).isZero();

    List<String> ours =
        describeRegistrations(
            RaftKryoRegistrations.PROTOCOL,
            RaftKryoRegistrations.STORAGE,
            RaftKryoRegistrations.CONFIGURATION);
    assertThat(ours).hasSameSizeAs(theirs).hasSizeGreaterThan(100);
    for (int i = 0; i < ours.size(); i++) {
      if (ours.get(i).endsWith(NEVER_SENT)) {
        assertThat(theirs.get(i)).startsWith(ours.get(i).replace(NEVER_SENT, " by "));
      } else {
        assertThat(theirs.get(i)).isEqualTo(ours.get(i));
      }
    }
  }

  public static void main(String[] args) {
    Namespace configuration =
        Namespace.builder().register(Namespaces.BASIC).register(ServiceConfig.class).build();
    describeRegistrations(RaftNamespaces.RAFT_PROTOCOL, RaftNamespaces.RAFT_STORAGE, configuration)
        .forEach(System.out::println);
  }

  /** Returns one line per Kryo registration, with its ID, class and serializer. */
  private static List<String> describeRegistrations(Namespace... namespaces) {
    List<String> types = new ArrayList<>();
    for (Namespace namespace : namespaces) {
      Kryo kryo = namespace.create();
      for (int id = 0; id < REGISTRATION_ID_LIMIT; id++) {
        Registration type = kryo.getRegistration(id);
        if (type != null) {
          types.add(
              "type %d: %s by %s"
                  .formatted(
                      id, type.getType().getName(), type.getSerializer().getClass().getName()));
        }
      }
    }
    return types;
  }
}
