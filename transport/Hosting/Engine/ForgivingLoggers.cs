using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The application's loggers, which may throw. A line that cannot be written is no reason to end a node, or to leave its stop half done.</summary>
internal sealed class ForgivingLoggers(ILoggerFactory loggers) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(loggers.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    /// <summary>The application's stay its own.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return logger.IsEnabled(logLevel);
            }
#pragma warning disable CA1031 // As below.
            catch (Exception)
#pragma warning restore CA1031
            {
                return false;
            }
        }

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            try
            {
                logger.Log(logLevel, eventId, state, exception, formatter);
            }
#pragma warning disable CA1031 // Whatever it was, there is no place left to say it.
            catch (Exception)
#pragma warning restore CA1031
            {
                // The line is lost.
            }
        }
    }
}
