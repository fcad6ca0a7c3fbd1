/**
 * Declares the keys of the daemon's configuration file. Start with {@link SettingGroup}. This
 * package is not public API; a plug-in reads its section through {@code KindSettings}.
 */
@NullMarked
package io.ssyncd.source.settings;

import org.jspecify.annotations.NullMarked;
