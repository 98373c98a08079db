using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>
/// Signals that a caller has lost a lease, a lock or something else that it holds. It does so through two cancellation tokens: one for the
/// application, and one for the client's own waits. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The sources have no timer, and their tokens outlive the holder.")]
internal sealed class Loss
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly HashSet<Loss> _dependents = [];
    private readonly Loss? _cause;
    private CancellationTokenSource? _token;
    private bool _hasHappened;

    /// <param name="cause">A loss that also triggers this one.</param>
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

    /// <summary>The token for the application. <see cref="LostTokens"/> runs its callbacks and cancels its linked tokens.</summary>
    public CancellationToken Token
    {
        get
        {
            CancellationTokenSource? token;
            lock (_gate)
            {
                if (!_hasHappened) return (_token ??= new CancellationTokenSource()).Token;
                token = _token;
            }

            if (token is null) return new CancellationToken(canceled: true);
            LostTokens.WaitFor(token);
            return token.Token;
        }
    }

    /// <summary>The token for the client's own waits. It is canceled on the thread that announces the loss, so its callbacks must not block.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>
    /// Announces the loss without waiting for any other thread, so that one thread can announce thousands of losses in time. The application's tokens are
    /// canceled a moment later.
    /// </summary>
    public void Announce()
    {
        List<Loss> announced = [];
        Propagate(announced);
        foreach (Loss loss in announced) loss._ending.Cancel();
    }

    /// <summary>
    /// Announces the loss before a release. When it returns, the tokens of this loss and of its dependents are canceled, even if another thread announced the
    /// loss first.
    /// </summary>
    public void AnnounceAndWait()
    {
        Announce();
        WaitForTokens();
        Detach();
    }

    /// <summary>Detaches this loss from its cause, which then no longer triggers it.</summary>
    public void Detach()
    {
        if (_cause is null) return;
        lock (_cause._gate) _cause._dependents.Remove(this);
    }

    private void WaitForTokens()
    {
        Loss[] dependents;
        lock (_gate) dependents = [.. _dependents];
        if (_token is { } token) LostTokens.WaitFor(token);
        foreach (Loss dependent in dependents) dependent.WaitForTokens();
    }

    private void Propagate(List<Loss> announced)
    {
        lock (_gate)
        {
            if (_hasHappened) return;
            _hasHappened = true;
            announced.Add(this);
            if (_token is { } token) LostTokens.Cancel(token);
            foreach (Loss dependent in _dependents) dependent.Propagate(announced);
        }
    }
}
