// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import io.grpc.netty.shaded.io.netty.util.internal.logging.InternalLogger;
import io.grpc.netty.shaded.io.netty.util.internal.logging.InternalLoggerFactory;
import io.grpc.netty.shaded.io.netty.util.internal.logging.JdkLoggerFactory;
import java.lang.reflect.Proxy;

/**
 * Makes the loggers of the library's own copy of Netty. At the debug level, one of them would print
 * each frame, with passwords, tokens and values.
 */
final class NettyLog extends InternalLoggerFactory {
  static void install() {
    setDefaultFactory(new NettyLog());
  }

  @Override
  protected InternalLogger newInstance(String name) {
    if (!name.endsWith(".NettyClientHandler")) {
      return ((JdkLoggerFactory) JdkLoggerFactory.INSTANCE).newInstance(name);
    }
    return (InternalLogger)
        Proxy.newProxyInstance(
            InternalLogger.class.getClassLoader(),
            new Class<?>[] {InternalLogger.class},
            (logger, method, arguments) -> method.getReturnType() == boolean.class ? false : null);
  }
}
