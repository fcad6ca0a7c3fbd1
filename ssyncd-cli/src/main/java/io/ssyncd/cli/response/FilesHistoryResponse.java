package io.ssyncd.cli.response;

import java.util.List;
import java.util.Optional;

/** The response to {@code files history}. */
public record FilesHistoryResponse(
    int version,
    String set,
    String path,
    Optional<Long> current,
    List<FileSetVersionView> versions) {}
