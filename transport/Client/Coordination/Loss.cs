using System.Diagnostics.CodeAnalysis;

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

    /// <summary>For the application. <see cref="LostTokens"/> runs its callbacks and linked tokens.</summary>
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

    /// <summary>Cancelled on the thread that announces. Its callbacks must not block.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>Waits for no other thread, so one thread can announce thousands in time. The application's tokens are cancelled a moment later.</summary>
    public void Announce()
    {
        List<Loss> announced = [];
        Tell(announced);
        foreach (Loss loss in announced) loss._ending.Cancel();
    }

    /// <summary>Before a release. When it returns, the tokens of this loss and of its dependents are cancelled, also if another thread came first.</summary>
    public void AnnounceAndWait()
    {
        Announce();
        WaitForTokens();
        Detach();
    }

    /// <summary>From now on its cause does not bring it about.</summary>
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

    private void Tell(List<Loss> announced)
    {
        lock (_gate)
        {
            if (_hasHappened) return;
            _hasHappened = true;
            announced.Add(this);
            if (_token is { } token) LostTokens.Cancel(token);
            foreach (Loss dependent in _dependents) dependent.Tell(announced);
        }
    }
}
