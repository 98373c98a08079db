namespace DEngine.Core.EventLoop;

/// <summary>
/// Holds the work that the loop has submitted and that a worker has not taken yet. It swaps two lists to avoid copying and allocation. Only one thread may use
/// it at a time.
/// </summary>
internal sealed class WorkQueue<TWork>
{
    private List<TWork> _submitted = [];
    private List<TWork> _taken = [];

    /// <summary>Whether a stop has begun, after which no more work is accepted.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>Whether the worker may sleep, because no work is submitted and no stop has begun.</summary>
    public bool IsIdle => _submitted.Count == 0 && !IsStopping;

    /// <summary>Queues work for the worker. Returns false, and drops the work, if a stop has begun.</summary>
    public bool TrySubmit(TWork work)
    {
        if (IsStopping) return false;
        _submitted.Add(work);
        return true;
    }

    public void Stop() => IsStopping = true;

    /// <summary>Clears the work that the worker took last, once the worker has finished it. It touches no state that other threads use.</summary>
    public void Release() => _taken.Clear();

    /// <summary>Returns all submitted work, in the order of submission. The worker owns the list until it calls <see cref="Release"/>.</summary>
    public List<TWork> Take()
    {
        (_taken, _submitted) = (_submitted, _taken);
        return _taken;
    }
}
