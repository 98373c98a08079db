using System.Net.Sockets;
using DEngine.Engine;

namespace DEngine.Server.Logging;

/// <summary>
/// Provides loggers that write single lines. Some categories are logged regardless of the configured level, because guides and scripts look for their lines.
/// </summary>
/// <param name="lines">The writer that receives the lines. The provider does not dispose it.</param>
/// <param name="minimum">The minimum level, from LOG_LEVEL.</param>
internal sealed class NodeLogProvider(LineWriter lines, LogLevel minimum) : ILoggerProvider
{
    /// <summary>The category for leader changes. Scripts rely on these lines.</summary>
    public const string RolesCategory = "DEngine.Roles";

    /// <summary>The category for the messages that a node logs once, at startup and at shutdown.</summary>
    public const string NodeCategory = "DEngine.Node";

    public ILogger CreateLogger(string categoryName) => new NodeLogger(lines, categoryName, LevelOf(categoryName));

    public void Dispose()
    {
        // The provider owns no resources.
    }

    /// <summary>
    /// Returns the minimum level for a category. The web server's own messages below Warning are written only if the configured level is Trace.
    /// </summary>
    private LogLevel LevelOf(string category)
    {
        if (category is RolesCategory or NodeCategory or EngineLog.TlsCategory or AuditWriter.Category)
            return LogLevel.Trace;
        return category.StartsWith("Microsoft.", StringComparison.Ordinal) && minimum is LogLevel.Debug or LogLevel.Information ? LogLevel.Warning : minimum;
    }

    private sealed class NodeLogger(LineWriter lines, string category, LogLevel minimum) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= minimum && logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            // Kestrel logs these warnings whenever a client disconnects in the middle of a body, or is disconnected because it does not read.
            if (exception is InvalidOperationException { Message: "Reading is already in progress." }
                or SocketException { SocketErrorCode: SocketError.TimedOut }
                && category.Contains("Kestrel", StringComparison.Ordinal))
                logLevel = LogLevel.Trace;
            if (!IsEnabled(logLevel))
                return;

            string message = formatter(state, exception);
            if (exception is not null)
                message += minimum <= LogLevel.Debug ? $" | {exception}" : $": {exception.Message}";
            lines.Write(LogLine.Format(logLevel, category, message));
        }
    }
}
