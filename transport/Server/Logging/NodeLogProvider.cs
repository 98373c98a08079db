using System.Net.Sockets;
using DEngine.Engine;

namespace DEngine.Server.Logging;

/// <summary>Loggers that write single lines. Some categories are printed at every level, because guides and scripts look for their lines.</summary>
/// <param name="lines">Where they go; not disposed here.</param>
/// <param name="minimum">From LOG_LEVEL.</param>
internal sealed class NodeLogProvider(LineWriter lines, LogLevel minimum) : ILoggerProvider
{
    /// <summary>Changes of the leader: scripts rely on these lines.</summary>
    public const string RolesCategory = "DEngine.Roles";

    /// <summary>What a node says once, when it starts and when it stops.</summary>
    public const string NodeCategory = "DEngine.Node";

    public ILogger CreateLogger(string categoryName) => new NodeLogger(lines, categoryName, LevelOf(categoryName));

    public void Dispose()
    {
        // Nothing of its own.
    }

    /// <summary>The web server's own messages below a warning are written at level Trace only.</summary>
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
            // Kestrel warns of itself whenever a client hangs up in the middle of a body, or is cut off because it reads nothing.
            if (exception is InvalidOperationException { Message: "Reading is already in progress." } or SocketException { SocketErrorCode: SocketError.TimedOut }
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
