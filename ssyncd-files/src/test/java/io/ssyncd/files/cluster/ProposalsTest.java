package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.Hash;
import io.ssyncd.files.SetVersion;
import org.junit.jupiter.api.Test;

class ProposalsTest {
  @Test
  void whatWasUndoneIsWithdrawnUntilItIsProposedAgain() {
    Hash manifest = Hash.of(new byte[] {1});
    Versions now =
        Versions.NONE.after(new Step.Stage("web", 0, manifest, "a", "", 10, false), 7, 0);
    SetVersion late = now.all().get(0);
    Proposals proposals = new Proposals("a");
    proposals.add(0, manifest, ProposalSource.LIVE_DIRECTORY);
    assertThat(proposals.isWithdrawn(now, late)).isFalse();

    proposals.withdraw();
    proposals.clear();
    assertThat(proposals.isWithdrawn(now, late)).isTrue();

    proposals.add(0, manifest, ProposalSource.LIVE_DIRECTORY);
    assertThat(proposals.isWithdrawn(now, late)).isFalse();

    proposals.add(
        0, manifest, ProposalSource.IMPORTED); // of another directory, which nobody has undone
    proposals.withdraw();
    assertThat(proposals.isWithdrawn(now, late)).isFalse();
  }
}
