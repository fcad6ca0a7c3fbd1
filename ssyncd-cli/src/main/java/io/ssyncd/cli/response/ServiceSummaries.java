package io.ssyncd.cli.response;

import io.ssyncd.cli.response.DataStatusResponse.DatasetView;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetSummary;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.util.List;
import java.util.Optional;

/**
 * The status of each optional service that is configured. It appears on the public status page, so
 * it must contain no sensitive data.
 */
public record ServiceSummaries(
    @OmitIfDefault Optional<List<DatasetView>> data,
    @OmitIfDefault Optional<List<DirectorySummary>> directories,
    @OmitIfDefault Optional<List<FileSetSummary>> files) {
  public static final ServiceSummaries NONE =
      new ServiceSummaries(Optional.empty(), Optional.empty(), Optional.empty());

  public ServiceSummaries withData(List<DatasetView> sets) {
    return new ServiceSummaries(Optional.of(sets), directories, files);
  }

  public ServiceSummaries withDirectories(List<DirectorySummary> sets) {
    return new ServiceSummaries(data, Optional.of(sets), files);
  }

  public ServiceSummaries withFiles(List<FileSetSummary> sets) {
    return new ServiceSummaries(data, directories, Optional.of(sets));
  }
}
