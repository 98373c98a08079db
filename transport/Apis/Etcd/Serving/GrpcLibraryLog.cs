using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Etcd.Serving;

/// <summary>
/// The log of the gRPC library, which would name every refusal and every malformed request. It keeps only what fails outside a handler, where
/// <see cref="EtcdErrors.From"/> does not see it. The caller learns no more of that than "Exception was thrown by handler".
/// </summary>
internal sealed class GrpcLibraryLog(ILogger log) : ILoggerFactory, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        // A client that leaves, or whose message cannot be unpacked, must not be able to fill the log.
        if (exception is IOException or OperationCanceledException or InvalidDataException) return;
        if (eventId.Name == "ErrorExecutingServiceMethod") log.Log(logLevel, eventId, state, exception, formatter);
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => NullLogger.Instance.BeginScope(state);

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public void Dispose()
    {
    }
}
