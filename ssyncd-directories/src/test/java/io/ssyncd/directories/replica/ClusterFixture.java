package io.ssyncd.directories.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.KeptFile;
import io.ssyncd.directories.index.PendingTable;
import io.ssyncd.directories.replica.LocalCluster.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test three members, which it starts itself. */
abstract class ClusterFixture {
  @TempDir Path base;
  LocalCluster cluster;
  Member a;
  Member b;
  Member c;

  @BeforeEach
  void createMembers() throws IOException {
    cluster = new LocalCluster(base);
    a = cluster.a;
    b = cluster.b;
    c = cluster.c;
  }

  @AfterEach
  void stopMembers() {
    cluster.close();
  }

  static void writeFiles(Member member, String directory, int count) throws IOException {
    for (int i = 0; i < count; i++) {
      member.write(directory + "/" + i, directory + i);
    }
  }

  /** Waits until a member reports that its copy differs, and that all members are reachable. */
  void awaitUndecided(Member member) {
    LocalCluster.until(
        () ->
            member.status().failures().stream()
                    .anyMatch(each -> each.reason().equals(PendingTable.UNDECIDED))
                && cluster.members.stream()
                    .allMatch(each -> each.status().state() == State.CURRENT));
  }

  void choose(Member chosen) throws IOException {
    assertThat(b.directory.choose(chosen.name).problems()).isEmpty();
    cluster.awaitEqual();
  }

  /** Returns the contents of the kept files on all members. */
  List<String> kept(boolean conflicts) throws IOException {
    List<String> contents = new ArrayList<>();
    for (KeptFile file : a.directory.listKept("", conflicts).files()) {
      contents.add(Files.readString(base.resolve(file.member() + "/uploads/" + file.location())));
    }
    return contents;
  }
}
