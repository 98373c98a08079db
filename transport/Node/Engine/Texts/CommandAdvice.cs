using Microsoft.Extensions.Logging;

namespace DEngine.Engine.Texts;

/// <summary>Adds the names of the methods that replace <c>dengine</c> commands to messages, for a node without the HTTP API that those commands need.</summary>
internal static class CommandAdvice
{
    private const string Opening = "This node has no HTTP API";

    private static readonly (string Command, string Method)[] Methods =
    [
        ("dengine cluster", nameof(EmbeddedEngine.GetStatusAsync)),
        ("dengine join", nameof(EmbeddedEngine.JoinMemberAsync)),
        ("dengine promote", nameof(EmbeddedEngine.PromoteMemberAsync)),
        ("dengine remove", nameof(EmbeddedEngine.RemoveMemberAsync)),
        ("dengine transfer", nameof(EmbeddedEngine.TransferLeadershipAsync)),
        ("dengine replace", nameof(EmbeddedEngine.ReplaceMemberAsync)),
        ("dengine accept-loss", nameof(EmbeddedEngine.AcceptLossAsync)),
        ("dengine upgrade", nameof(EmbeddedEngine.UpgradeAsync)),
    ];

    public static string AddTo(string message)
    {
        if (!message.Contains("dengine ", StringComparison.Ordinal) || message.Contains(Opening, StringComparison.Ordinal)) return message;
        string[] calls =
        [
            .. from pair in Methods
               where message.Contains(pair.Command, StringComparison.Ordinal)
               select $"{nameof(EmbeddedEngine)}.{pair.Method} for `{pair.Command}`",
        ];
        return calls.Length == 0 ? message : $"{message.TrimEnd('.')}. {Opening} (AddDEngineHttpApi), so call {string.Join(" and ", calls)}.";
    }

    /// <summary>Wraps the loggers so that the advice is added to the text of each message.</summary>
    public static ILoggerFactory AddTo(ILoggerFactory loggers) => new Loggers(loggers);

    private sealed class Loggers(ILoggerFactory loggers) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => new Logger(loggers.CreateLogger(categoryName));

        public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

        public void Dispose()
        {
            // The application owns its loggers.
        }
    }

    private sealed class Logger(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            logger.Log(logLevel, eventId, state, exception, (values, error) => AddTo(formatter(values, error)));
    }
}
