using DEngine.Engine.Texts;
using DEngine.Runtime.Threads;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Engine;

/// <summary>
/// The application's loggers, which may throw or block. A line that cannot be written is no reason to end a node, to hold it up, or to leave its stop half done.
/// They get no control characters, for lines quote what callers and peers have sent.
/// </summary>
internal sealed class ForgivingLoggers(ILoggerFactory loggers) : ILoggerFactory
{
    /// <summary>Threads other than the node's own wait so long for their line: a call that has returned has logged, unless the logger hangs.</summary>
    private static readonly TimeSpan LinePatience = TimeSpan.FromMilliseconds(250);

    /// <summary>For the lines after which the process may end.</summary>
    private static readonly TimeSpan LastLinePatience = TimeSpan.FromSeconds(2);

    /// <summary>Waits for the lines so far, within a limit.</summary>
    public static void Flush(ILoggerFactory? loggers)
    {
        if (loggers is not null) LogQueue.Of(loggers).Flush(LastLinePatience, insists: true);
    }

    public ILogger CreateLogger(string categoryName) =>
        loggers is NullLoggerFactory ? NullLogger.Instance : new Logger(loggers.CreateLogger(categoryName), LogQueue.Of(loggers));

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    /// <summary>The application's stay its own.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(ILogger logger, LogQueue queue) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        /// <summary>A filter is the application's code too. For the node's own threads it is asked when the line is written.</summary>
        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return NodeThread.IsCurrent || logger.IsEnabled(logLevel);
            }
#pragma warning disable CA1031 // Whatever it was, there is no place left to say it.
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
                else logger.Log(logLevel, eventId, new PlainLogState(plain, state as IEnumerable<KeyValuePair<string, object?>> ?? []), exception, (_, _) => plain);
            });
            if (logLevel == LogLevel.Critical) queue.Flush(LastLinePatience, insists: true);
            else if (!NodeThread.IsCurrent) queue.Flush(LinePatience, insists: false);
        }
    }
}
