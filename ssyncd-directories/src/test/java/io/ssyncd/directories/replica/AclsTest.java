package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.PendingTable.Offer;
import io.ssyncd.directories.merge.Author;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.files.tree.FileProcessingThrottle;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("directories")
class AclsTest extends ClusterFixture {
  private long offers;

  private void awaitEqualAcls() {
    until(() -> a.acls().equals(b.acls()) && a.acls().equals(c.acls()));
    cluster.awaitEqual();
  }

  @Test
  void replicatesAccessAndDefaultAcls() throws Exception {
    writeFiles(a, "var/cache", 2);
    a.shell(
        "setfacl -dR -m u:daemon:rwX -m g:54321:rX var; setfacl -R -m u:daemon:rwX -m u:bin:- var");
    String before = a.acls();
    cluster.start();
    awaitEqualAcls();
    assertThat(b.acls()).isEqualTo(before).contains("default:group:54321:r-x");

    for (String change :
        List.of(
            "mkdir var/new; echo x > var/new/x",
            "setfacl -d -m u:sys:r var",
            "chmod 640 var/new/x",
            "mv var/new moved",
            "setfacl -Rb var")) {
      b.shell(change);
      String expected = b.acls();
      awaitEqualAcls();
      assertThat(a.acls()).as(change).isEqualTo(expected);
    }

    c.stop();
    c.shell("setfacl -d -m u:games:r var");
    c.start();
    awaitEqualAcls();
    assertThat(a.acls()).contains("default:user:games:r--");
    assertThat(a.directory.verify(false).differences()).isEmpty();
  }

  @Test
  void anArrivingEntryInheritsNoLocalAcl() throws Exception {
    cluster.start();
    b.shell("setfacl -dR -m u:daemon:rwx .");
    a.write("d/private", "x");
    cluster.awaitEqual();
    assertThat(b.acls()).doesNotContain("daemon");
  }

  @Test
  void setuidAndSetgidFilesArriveWithoutThoseBits() throws Exception {
    writeFiles(a, "album", 2);
    cluster.start();
    a.shell("chmod -R 6775 album; mv album holiday");
    until(() -> !b.has("album") && b.has("holiday/0") && b.has("holiday/1"));
    assertThat(Files.getAttribute(b.root.resolve("holiday/0"), "unix:mode")).isEqualTo(0100775);
    assertThat(Files.getAttribute(b.root.resolve("holiday"), "unix:mode")).isEqualTo(046775);
    assertThat(a.status().failed()).isZero();
  }

  @Test
  void anOriginalKeepsItsSetuidAndSetgidBitsAndRefusesWiderAccess() throws Exception {
    a.shell(
        "for name in touched narrowed widened acl old; do echo $name > $name; done; chmod 754 *");
    cluster.start();
    a.shell("chmod ug+s *");
    a.write("earlier", "x");
    until(() -> b.has("earlier"));
    b.shell(
        "touch touched; chmod o-r narrowed; chmod o+x widened; setfacl -m u:daemon:rx acl;"
            + " mv old renamed");
    b.write("later", "x");
    until(() -> a.has("later") && a.has("renamed") && a.status().failed() == 2);
    a.shell("stat -c '%n %a' acl narrowed renamed touched widened > ../modes");
    assertThat(Files.readAllLines(a.root.resolveSibling("modes")))
        .containsExactly(
            "acl 6754", "narrowed 6750", "renamed 6754", "touched 6754", "widened 6754");

    a.shell("chmod 6755 widened; setfacl -m u:daemon:rx acl");
    until(() -> a.status().failed() == 0);
    assertThat(Files.getAttribute(a.root.resolve("widened"), "unix:mode")).isEqualTo(0106755);
  }

  @ParameterizedTest
  @CsvSource({"echo edit >> file, file", "chmod o-r file, file", "mv file renamed, renamed"})
  void aChangeWaitsForTheAclThatItsMemberCannotApply(String change, String path) throws Exception {
    a.shell("echo original | tee file other; chmod 644 file");
    cluster.start();
    Map<String, String> before = a.tree();
    offerAcl("user:no-such-user:r--");
    until(() -> b.status().failed() == 1 && !b.status().scanning());

    b.shell(change + "; rm other");
    until(
        () ->
            !a.has("other")
                && b.status().failures().stream()
                    .anyMatch(each -> each.reason().contains("would remove an ACL")));
    assertThat(a.tree()).containsOnlyKeys("file").containsEntry("file", before.get("file"));

    Map<String, String> changed = b.tree();
    offerAcl("user:daemon:r--");
    awaitEqualAcls();
    assertThat(a.tree()).isEqualTo(changed).containsOnlyKeys(path);
    assertThat(a.acls()).contains("user:daemon:r--");
  }

  /** All members of one process know the same users, so the offer is put into the index of b. */
  private void offerAcl(String entry) throws IOException {
    b.stop();
    try (DirectoryIndex index = new DirectoryIndex(b.data.resolve("uploads.db"))) {
      Version known = index.entries.get("file").version();
      Content content = known.content().withAcl("group::r--," + entry);
      Version offered = new Author(7, 0, false).write(known, content, false, 0, ++offers);
      index.pending.put(new Offer("a", 1, "file", offered, 0, 0), /* big= */ false, 0, null);
      index.commit();
    }
    b.start();
  }

  @Test
  void refusesAnAclWithAnUnknownUser() throws Exception {
    cluster.start();
    try (Tree tree = new Tree(a.root)) {
      Content content =
          ContentReader.describe(tree.rootStat(), Bytes.EMPTY, null)
              .withAcl("group::r-x,user:no-such-user:---");
      assertThatThrownBy(
              () -> new Staging(tree, new FileProcessingThrottle()).requireApplicable(content))
          .hasMessageContaining("user no-such-user does not exist");
    }
  }
}
