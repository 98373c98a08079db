using System.Runtime.ExceptionServices;

namespace DEngine.Server.Running;

/// <summary>
/// Until it is disposed, passes unhandled exceptions from threads, timers and work items to a handler, so that they do not abort the process.
/// </summary>
internal sealed class UnhandledExceptions : IDisposable
{
    private static volatile Action<Exception>? _handler;

    /// <summary>Installs the handler once, because the runtime accepts only one per process.</summary>
    static UnhandledExceptions() => ExceptionHandling.SetUnhandledExceptionHandler(static error =>
    {
        Action<Exception>? handler = _handler;
        handler?.Invoke(error);
        return handler is not null;
    });

    public UnhandledExceptions(Action<Exception> handler) => _handler = handler;

    public void Dispose() => _handler = null;
}
