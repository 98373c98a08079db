using System.Diagnostics.CodeAnalysis;
using DEngine.Threads;

namespace DEngine;

/// <summary>The end of something that a caller holds, as two tokens: one for the application and one for the client's own waits. Any thread.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The sources have no timer, and their tokens outlive the holder.")]
internal sealed class Loss
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly HashSet<Loss> _dependents = [];
    private readonly Loss? _cause;
    private CancellationTokenSource? _token;
    private bool _hasHappened;

    /// <param name="cause">A loss that brings this one with it.</param>
    public Loss(Loss? cause = null)
    {
        _cause = cause;
        if (cause is null) return;
        lock (cause._gate)
        {
            if (cause._hasHappened) Announce();
            else cause._dependents.Add(this);
        }
    }

    /// <summary>For the application. Its callbacks and linked tokens run on a thread that is started for them, so they wait for no other, and hold up none.</summary>
    public CancellationToken Token
    {
        get
        {
            lock (_gate) return _hasHappened && _token is null ? new CancellationToken(canceled: true) : (_token ??= new CancellationTokenSource()).Token;
        }
    }

    /// <summary>Cancelled just after <see cref="Token"/>, on the thread that announces. Its callbacks must not block.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>When it returns, the tokens of this loss and of its dependents are cancelled, also if another thread came first.</summary>
    public void Announce()
    {
        List<Loss> announced = [];
        Tell(announced);
        Detach();
        foreach (Loss loss in announced) loss._ending.Cancel();
    }

    /// <summary>From now on its cause does not bring it about.</summary>
    public void Detach()
    {
        if (_cause is null) return;
        lock (_cause._gate) _cause._dependents.Remove(this);
    }

    private static void Cancel(CancellationTokenSource token)
    {
        try
        {
            token.Cancel();
        }
        catch (AggregateException)
        {
            // A callback of the application has thrown. All others have run.
        }
    }

    private void Tell(List<Loss> announced)
    {
        lock (_gate)
        {
            if (_hasHappened) return;
            _hasHappened = true;
            announced.Add(this);
            if (_token is { } token)
            {
                // A source says that it is cancelled before it runs its first callback.
                OwnThread.Start("dengine-lost", () => Cancel(token));
                SpinWait.SpinUntil(() => token.IsCancellationRequested);
            }

            foreach (Loss dependent in _dependents) dependent.Tell(announced);
            _dependents.Clear();
        }
    }
}
