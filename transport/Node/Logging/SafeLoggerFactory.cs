using DEngine.Engine.Texts;
using DEngine.Runtime.Threads;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>
/// Wraps the application's loggers, which may throw or block. A message that cannot be written must not stop a node, delay it, or leave its shutdown
/// incomplete. Control characters are escaped, because messages quote what callers and peers have sent.
/// </summary>
internal sealed class SafeLoggerFactory(ILoggerFactory loggers) : ILoggerFactory
{
    /// <summary>
    /// How long a thread other than the node's own waits for its message to be written. A call that has returned has therefore logged its messages, unless the
    /// logger hangs.
    /// </summary>
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>How long to wait for messages after which the process may exit.</summary>
    private static readonly TimeSpan FinalFlushTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Waits, for a limited time, until the messages queued so far have been written.</summary>
    public static void Flush(ILoggerFactory? loggers)
    {
        if (loggers is not null) LogQueue.Of(loggers).Flush(FinalFlushTimeout, waitsAfterEarlierTimeout: true);
    }

    public ILogger CreateLogger(string categoryName) =>
        loggers is NullLoggerFactory ? NullLogger.Instance : new Logger(loggers.CreateLogger(categoryName), LogQueue.Of(loggers));

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    /// <summary>Does nothing, because the application owns its loggers.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(ILogger logger, LogQueue queue) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        /// <summary>
        /// Always returns true on the node's own threads. A filter is application code too, so for those threads it is evaluated only when the message is
        /// written.
        /// </summary>
        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return NodeThread.IsCurrent || logger.IsEnabled(logLevel);
            }
#pragma warning disable CA1031 // A logger's own failure cannot be logged.
            catch (Exception)
#pragma warning restore CA1031
            {
                return false;
            }
        }

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            queue.Add(() =>
            {
                if (!logger.IsEnabled(logLevel)) return;
                string text = formatter(state, exception), plain = PlainText.OneLine(text);
                if (plain == text) logger.Log(logLevel, eventId, state, exception, formatter);
                else
                    logger.Log(logLevel, eventId, new PlainLogState(plain, state as IEnumerable<KeyValuePair<string, object?>> ?? []),
                        exception, (_, _) => plain);
            });
            if (logLevel == LogLevel.Critical) queue.Flush(FinalFlushTimeout, waitsAfterEarlierTimeout: true);
            else if (!NodeThread.IsCurrent) queue.Flush(FlushTimeout, waitsAfterEarlierTimeout: false);
        }
    }
}
