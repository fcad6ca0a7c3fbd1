/** The daemon's settings as plug-ins see them. Start with {@link RecordKinds}. */
@NullMarked
package io.ssyncd.daemon.settings;

import org.jspecify.annotations.NullMarked;
