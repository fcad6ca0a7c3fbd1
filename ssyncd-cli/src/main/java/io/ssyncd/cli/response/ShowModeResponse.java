package io.ssyncd.cli.response;

/**
 * The response to {@code show mode}.
 *
 * @param mode {@code master} or {@code backup}
 */
public record ShowModeResponse(String mode) {}
