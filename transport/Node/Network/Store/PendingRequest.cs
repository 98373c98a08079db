using System.Diagnostics;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Service;

/// <summary>A request whose caller holds a task for it. The object is never reused, and leaves no registration on the caller's cancellation token.</summary>
internal abstract class PendingRequest<T>(CancellationToken cancellationToken) : CallSource<T>
{
    private CancellationTokenRegistration _registration;

    /// <summary>
    /// Counts two steps: storing the registration, and ending the call. The response may arrive before the registration is stored, so whichever step comes
    /// second unregisters it.
    /// </summary>
    private int _steps;

    protected CancellationToken CancellationToken => cancellationToken;

    /// <summary>The tracing span, or null if no listener wants one.</summary>
    protected Activity? Span { get; set; }

    /// <summary>Starts listening for cancellation. Call it only once, when the event loop has accepted the request.</summary>
    protected void Listen()
    {
        if (!cancellationToken.CanBeCanceled) return;
        _registration = cancellationToken.UnsafeRegister(static call => ((PendingRequest<T>)call!).OnCancelled(), this);
        if (Interlocked.Increment(ref _steps) == 2) _registration.Unregister();
    }

    /// <summary>Stops the span, and stops listening for cancellation. Call it only once, before the caller gets the final response.</summary>
    protected void End()
    {
        EngineActivities.Stop(Span);
        if (cancellationToken.CanBeCanceled && Interlocked.Increment(ref _steps) == 2) _registration.Unregister();
    }

    /// <summary>Handles a cancellation. Called on the thread that cancels.</summary>
    protected abstract void OnCancelled();
}
