package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("haproxy")
class CertificateOverridesTest extends SocketFixture {
  private Path first;
  private Path added;
  private Path list;
  private String sections;

  @BeforeEach
  void writeFiles() throws IOException {
    first = write("first.pem", newCertificate("first.test", "old"));
    added = directory.resolve("added.pem");
    list = write("crt-list.txt", first + "\n");
    sections = "backend shop\nfrontend tls\n bind $DIR/tls.sock ssl crt-list %s\n".formatted(list);
  }

  private String newCertificate(String host, String organization) throws IOException {
    Path key = directory.resolve("new.key");
    Path certificate = directory.resolve("new.crt");
    ExternalCommand.run(
            List.of(
                ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj"
                        + " /O=%s/CN=%s -keyout %s -out %s")
                    .formatted(organization, host, key, certificate)
                    .split(" ", -1)))
        .assertSuccess();
    return Files.readString(certificate) + Files.readString(key);
  }

  /** Returns the organization in the certificate that a real client gets. */
  private String served(Balancer balancer, String host) {
    String socket = directory.resolve(balancer.name + "/tls.sock").toString();
    Matcher subject =
        Pattern.compile("subject=O ?= ?(\\w+)")
            .matcher(
                ExternalCommand.run(
                        List.of(
                            "sh",
                            "-c",
                            "openssl s_client -unix \"$0\" -servername \"$1\" </dev/null 2>&1",
                            socket,
                            host))
                    .stdout());
    return subject.find() ? subject.group(1) : "none";
  }

  private static String install(Balancer balancer, Path name, String text) throws IOException {
    return balancer.send("set ssl cert " + name + " <<\n" + text)
        + balancer.send("commit ssl cert " + name);
  }

  private void add(Balancer balancer) throws IOException {
    assertThat(
            balancer.send("new ssl cert " + added)
                + install(balancer, added, newCertificate("added.test", "added"))
                + balancer.send(
                    "add ssl crt-list %s <<\n%s [alpn h2,http/1.1] added.test\n"
                        .formatted(list, added)))
        .containsSubsequence("New empty", "Transaction created", "Success!", "Success!")
        .doesNotContain("ssyncd:");
  }

  @Test
  void anAddedCertificateIsInUseAfterAllRestartAndOnANewHost() throws IOException {
    add(start(sections));
    start(sections);
    for (Balancer each : balancers) {
      each.stopDaemon();
      each.haproxy.close();
    }
    for (Balancer each : balancers) {
      each.haproxy.start();
      each.startDaemon();
    }
    start(sections);
    assertThat(balancers)
        .hasSize(3)
        .allSatisfy(each -> assertThat(served(each, "added.test")).isEqualTo("added"));

    assertThat(
            balancers
                .get(2)
                .send("del ssl crt-list %s %s; del ssl cert %2$s".formatted(list, added)))
        .doesNotContain("ssyncd:");
    assertThat(served(balancers.get(0), "added.test")).isEqualTo("old");
    eventually(() -> assertThat(count(Kind.HAPROXY_CERT)).isZero());
  }

  @Test
  void aRenewalHoldsWithoutADaemonUntilTheFileChanges() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    String[] parts = newCertificate("first.test", "renewed").split("(?=-----BEGIN PRIVATE)", -1);
    assertThat(
            one.send("set ssl cert " + first + " <<\n" + parts[0])
                + one.send("set ssl cert " + first + ".key <<\n" + parts[1])
                + one.send("commit ssl cert " + first))
        .contains("Success!")
        .doesNotContain("ssyncd:");
    assertThat(served(two, "first.test")).isEqualTo("renewed");
    two.stopDaemon();
    two.haproxy.reload();
    assertThat(served(two, "first.test")).isEqualTo("renewed");
    two.startDaemon();
    assertThat(count(Kind.HAPROXY_CERT)).isEqualTo(1);

    write("first.pem", newCertificate("first.test", "deployed"));
    two.reload();
    assertThat(List.of(served(one, "first.test"), served(two, "first.test")))
        .containsExactly("renewed", "deployed");
    one.reload();
    eventually(() -> assertThat(count(Kind.HAPROXY_CERT)).isZero());
  }

  @Test
  void anAddedCertificateSurvivesTheLossOfADataDirectory() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    add(one);
    two.stopDaemon();
    Files.move(two.data, directory.resolve("lost"));
    two.startDaemon();
    two.reload();
    assertThat(served(two, "added.test")).isEqualTo("added");
  }

  @Test
  void aResetRestoresTheFiles() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    add(one);
    install(one, first, newCertificate("first.test", "renewed"));
    resetAll();
    eventually(() -> assertThat(two.haproxy.command("show ssl cert")).doesNotContain("added.pem"));
    eventually(() -> assertThat(served(two, "first.test")).isEqualTo("old"));
  }

  @Test
  void privateKeysStayOutOfTheLogAndOffPlainConnections() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    String text = newCertificate("first.test", "renewed");
    String secret = text.substring(text.indexOf("BEGIN PRIVATE")).lines().toList().get(1);
    assertThat(install(one, first, text)).doesNotContain(secret);
    assertThat(log)
        .isNotEmpty()
        .allSatisfy(
            each ->
                assertThat(((OpaqueRecord) ((Mutation.Put) each).session()).value().latin1())
                    .doesNotContain(secret));
    try (Stream<Path> files = Files.list(two.data.resolve("haproxy/certificates"))) {
      assertThat(Files.getPosixFilePermissions(files.findAny().orElseThrow()))
          .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    encrypted = false;
    assertThat(install(one, first, text)).contains("do not use TLS").doesNotContain("Success");
    Balancer three = start(sections);
    assertThat(served(three, "first.test")).isEqualTo("old");
    eventually(
        () -> assertThat(three.warnings()).contains("no reachable balancer has its private key"));
  }

  @Test
  void aTransactionOfHaproxysOwnSocketIsNotCommitted() throws IOException {
    Balancer one = start(sections);
    one.haproxy.command("set ssl cert " + first + " <<\n" + newCertificate("first.test", "local"));
    assertThat(one.send("commit ssl cert " + first)).contains("refused");
    assertThat(served(one, "first.test")).isEqualTo("old");
  }

  @Test
  void aCertificateFromHaproxysOwnSocketDoesNotCountAsConfigured() throws IOException {
    Balancer one = start(sections);
    one.haproxy.command("set ssl cert " + first + " <<\n" + newCertificate("first.test", "local"));
    one.haproxy.command("commit ssl cert " + first);
    install(one, first, newCertificate("first.test", "renewed"));
    one.reload();
    assertThat(served(one, "first.test")).isEqualTo("renewed");
    install(one, first, Files.readString(first));
    eventually(() -> assertThat(count(Kind.HAPROXY_CERT)).isZero());
  }

  @Test
  void anAbandonedTransactionOnlyDelaysOtherCertificates() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    add(one);
    two.send("set ssl cert " + added + " <<\n" + newCertificate("added.test", "abandoned"));
    assertThat(install(one, first, newCertificate("first.test", "renewed")))
        .contains("lb2", "transaction");
    eventually(() -> assertThat(served(two, "first.test")).isEqualTo("renewed"));
    assertThat(served(two, "added.test")).isEqualTo("added");
  }

  /** HAProxy's issues 2219 and 3053. */
  @Test
  void aCertificateJoinsADirectoryThatWasEmpty() throws IOException {
    list = Files.createDirectory(directory.resolve("certificates"));
    added = list.resolve("added.pem");
    sections = "backend shop\nfrontend tls\n bind $DIR/tls.sock ssl strict-sni crt " + list + "\n";
    Balancer one = start(sections);
    Balancer two = start(sections);
    assertThat(
            one.send("new ssl cert " + added)
                + install(one, added, newCertificate("added.test", "added"))
                + one.send("add ssl crt-list " + list + " " + added))
        .doesNotContain("ssyncd:");
    assertThat(served(two, "added.test")).isEqualTo("added");
    two.reload();
    assertThat(served(two, "added.test")).isEqualTo("added");
  }

  /** HAProxy's issue 2818. */
  @Test
  void aChainWithWindowsLineEndsReachesEveryBalancer() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    String chain = newCertificate("issuer.test", "issuer").split("(?=-----BEGIN PRIVATE)", -1)[0];
    install(one, first, newCertificate("first.test", "renewed") + chain.replace("\n", "\r\n"));
    assertThat(two.haproxy.command("show ssl cert " + first))
        .contains("renewed", "Chain Subject: /O=issuer");
    two.stopDaemon();
    two.haproxy.reload();
    assertThat(two.haproxy.command("show ssl cert " + first))
        .contains("renewed", "Chain Subject: /O=issuer");
  }
}
