namespace DEngine.Core.EventLoop;

/// <summary>
/// Work that the loop has submitted and a worker has not taken yet. Two lists change places, so that nothing is copied or allocated. One thread at a time.
/// </summary>
internal sealed class WorkQueue<TWork>
{
    private List<TWork> _submitted = [];
    private List<TWork> _taken = [];

    /// <summary>Nothing more will be submitted.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>There is nothing that the worker has to wake up for.</summary>
    public bool LetsSleep => _submitted.Count == 0 && !IsStopping;

    /// <summary>False: a stop has begun, and the work is dropped.</summary>
    public bool TrySubmit(TWork work)
    {
        if (IsStopping) return false;
        _submitted.Add(work);
        return true;
    }

    public void Stop() => IsStopping = true;

    /// <summary>The worker is done with what it took last. Touches nothing that other threads do.</summary>
    public void Release() => _taken.Clear();

    /// <summary>All that has gathered, in the order of submission; the worker's until <see cref="Release"/>.</summary>
    public List<TWork> Take()
    {
        (_taken, _submitted) = (_submitted, _taken);
        return _taken;
    }
}
