package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import org.junit.jupiter.api.Test;

class LocallyProposedVersionsTest {
  @Test
  void withdrawnProposalCanBeResubmitted() {
    Hash manifest = Hash.of(new byte[] {1});
    FileSetVersionHistory now =
        FileSetVersionHistory.NONE.apply(
            new FileSetLogEntry.StageVersion("web", 0, manifest, "a", "", 10, false), 7, 0);
    FileSetVersion late = now.all().get(0);
    LocallyProposedVersions proposals = new LocallyProposedVersions("a");
    proposals.recordProposal(0, manifest, ProposedFilesOrigin.LIVE_DIRECTORY);
    assertThat(proposals.wasCreatedByWithdrawnProposal(now, late)).isFalse();

    proposals.markLocalEditProposalsWithdrawn();
    proposals.clear();
    assertThat(proposals.wasCreatedByWithdrawnProposal(now, late)).isTrue();

    proposals.recordProposal(0, manifest, ProposedFilesOrigin.LIVE_DIRECTORY);
    assertThat(proposals.wasCreatedByWithdrawnProposal(now, late)).isFalse();

    // A proposal imported from another directory is not withdrawn together with proposals from the
    // live directory.
    proposals.recordProposal(0, manifest, ProposedFilesOrigin.IMPORTED);
    proposals.markLocalEditProposalsWithdrawn();
    assertThat(proposals.wasCreatedByWithdrawnProposal(now, late)).isFalse();
  }
}
