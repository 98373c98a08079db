using System.Runtime.ExceptionServices;

namespace DEngine.Server.Running;

/// <summary>While this is there, an exception that ends a thread, a timer or a work item is handed over, and does not abort the process.</summary>
internal sealed class UnhandledExceptions : IDisposable
{
    private static volatile Action<Exception>? _handler;

    /// <summary>The runtime takes one handler for the life of a process.</summary>
    static UnhandledExceptions() => ExceptionHandling.SetUnhandledExceptionHandler(static error =>
    {
        Action<Exception>? handler = _handler;
        handler?.Invoke(error);
        return handler is not null;
    });

    public UnhandledExceptions(Action<Exception> handler) => _handler = handler;

    public void Dispose() => _handler = null;
}
