using System.Diagnostics;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Service;

/// <summary>A request whose caller holds a task for it. It is never used again, and leaves nothing registered at the caller's token.</summary>
internal abstract class PendingCall<T>(CancellationToken cancellationToken) : CallSource<T>
{
    private CancellationTokenRegistration _registration;

    /// <summary>The answer may come before the registration is stored. The second of the two ends it.</summary>
    private int _steps;

    protected CancellationToken CancellationToken => cancellationToken;

    /// <summary>Null: no listener wants it.</summary>
    protected Activity? Span { get; set; }

    /// <summary>Once, when the loop has the request.</summary>
    protected void Listen()
    {
        if (!cancellationToken.CanBeCanceled) return;
        _registration = cancellationToken.UnsafeRegister(static call => ((PendingCall<T>)call!).OnCancelled(), this);
        if (Interlocked.Increment(ref _steps) == 2) _registration.Unregister();
    }

    /// <summary>Once, before the caller is given the last answer.</summary>
    protected void End()
    {
        EngineActivities.Stop(Span);
        if (cancellationToken.CanBeCanceled && Interlocked.Increment(ref _steps) == 2) _registration.Unregister();
    }

    /// <summary>On the thread that cancels.</summary>
    protected abstract void OnCancelled();
}
