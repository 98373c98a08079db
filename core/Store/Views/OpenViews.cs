using System.Collections.Concurrent;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The open views of one store, and the rule that keeps values on disk for them: what the store retires stays until every view that was opened before is closed
/// (K7). Any thread.
/// </summary>
/// <remarks>
/// A reader adds its view and then takes the newest root. The store publishes a root and then looks for views. With a full fence between the two steps of each,
/// either the store sees the view, or the view has a root that does not need what is retired.
/// </remarks>
internal sealed class OpenViews
{
    private readonly ConcurrentDictionary<long, StoreView> _views = new();
    private long _lastNumber;
    private long _retiredDiskBytes;
    private int _revocableCount;

    /// <summary>Counts the bytes on disk that the store has retired while a revocable view needed them.</summary>
    public long RetiredDiskBytes => Volatile.Read(ref _retiredDiskBytes);

    public bool HasRevocable => Volatile.Read(ref _revocableCount) > 0;

    /// <summary>The views that can be revoked and are not yet, the oldest first.</summary>
    public List<StoreView> ListRevocable() =>
        [.. _views.Select(static pair => pair.Value).Where(static view => (view.Options & ViewOptions.Revocable) != 0 && !view.IsGivenUp).OrderBy(static view => view.Number)];

#pragma warning disable RS0030 // The fences of the remarks.
    /// <summary>The first step of <see cref="PublishedRootCell{TSteps}.Open"/>.</summary>
    public StoreView Add(ViewOptions options)
    {
        var view = new StoreView(this, Interlocked.Increment(ref _lastNumber), options);
        if ((options & ViewOptions.Revocable) != 0) Interlocked.Increment(ref _revocableCount);
        _views[view.Number] = view;
        Interlocked.MemoryBarrier();
        return view;
    }

    public void Remove(StoreView view)
    {
        if (_views.TryRemove(view.Number, out _) && (view.Options & ViewOptions.Revocable) != 0) Interlocked.Decrement(ref _revocableCount);
    }

    /// <summary>Call it when no view that is opened from now on can need some bytes on disk.</summary>
    /// <returns>The number of the last view that may need them, for <see cref="IsNeeded"/>.</returns>
    public long Retire(long diskBytes, long oldestRevision = 0)
    {
        Interlocked.MemoryBarrier();
        if (HasRevocable && _views.Any(pair => (pair.Value.Options & ViewOptions.Revocable) != 0 && MayShow(pair.Value, oldestRevision))) Interlocked.Add(ref _retiredDiskBytes, diskBytes);
        return Volatile.Read(ref _lastNumber);
    }
#pragma warning restore RS0030

    /// <summary>Whether something that was retired has to stay.</summary>
    /// <param name="lastViewNumber">From <see cref="Retire"/>.</param>
    /// <param name="oldestRevision">Of its versions. A view of an older state does not need them, so what is written and overwritten during a backup does not pile up.</param>
    public bool IsNeeded(long lastViewNumber, long oldestRevision = 0)
    {
        foreach ((long number, StoreView view) in _views)
        {
            if (number <= lastViewNumber && MayShow(view, oldestRevision)) return true;
        }

        return false;
    }

    private static bool MayShow(StoreView view, long revision) => (view.RootIfOpen?.AppliedIndex ?? long.MaxValue) >= revision;
}
