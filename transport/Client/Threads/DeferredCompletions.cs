namespace DEngine.Threads;

/// <summary>
/// An outcome that is decided under a lock and delivered after the lock is released, because the code that waits for it may start further requests.
/// </summary>
internal interface IDeferredCompletion
{
    IDeferredCompletion? Next { get; set; }

    void Deliver();
}

/// <summary>A queue of outcomes, in the order in which they were decided. It is guarded by its owner's lock.</summary>
internal sealed class DeferredCompletions
{
    private IDeferredCompletion? _first;
    private IDeferredCompletion? _last;

    /// <summary>Delivers the outcomes that <see cref="Take"/> has returned. Call it without holding the lock.</summary>
    public static void Deliver(IDeferredCompletion? first)
    {
        while (first is { } response)
        {
            (first, response.Next) = (response.Next, null);
            response.Deliver();
        }
    }

    public void Add(IDeferredCompletion response)
    {
        if (_last is null) _first = response;
        else _last.Next = response;
        _last = response;
    }

    public IDeferredCompletion? Take()
    {
        IDeferredCompletion? first = _first;
        (_first, _last) = (null, null);
        return first;
    }
}
