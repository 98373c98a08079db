using System.Collections.Concurrent;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Tracks the open views of one store, and keeps their values on disk: whatever the store retires is kept until every view that was opened earlier is closed
/// (K7). Thread-safe.
/// </summary>
/// <remarks>
/// A reader adds its view and then takes the newest root. The store publishes a root and then looks for views. With a full fence between the two steps on each
/// side, either the store sees the view, or the view has a root that does not need the retired data.
/// </remarks>
internal sealed class OpenViews
{
    private readonly ConcurrentDictionary<long, StoreView> _views = new();
    private long _lastNumber;
    private long _retiredDiskBytes;
    private int _revocableCount;

    /// <summary>The cumulative bytes on disk that the store has retired while a revocable view needed them.</summary>
    public long RetiredDiskBytes => Volatile.Read(ref _retiredDiskBytes);

    public bool HasRevocable => Volatile.Read(ref _revocableCount) > 0;

    /// <summary>Returns the revocable views that have not been revoked yet, oldest first.</summary>
    public List<StoreView> ListRevocable() =>
        [.. _views.Select(static pair => pair.Value)
            .Where(static view => (view.Options & ViewOptions.Revocable) != 0 && !view.IsReleased).OrderBy(static view => view.Number)];

#pragma warning disable RS0030 // These are the memory fences that the class remarks describe.
    /// <summary>Creates and registers a view. This is the first step of <see cref="PublishedRootCell{TSteps}.Open"/>.</summary>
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

    /// <summary>Retires data on disk. Call it once no view that is opened from now on can need that data.</summary>
    /// <returns>The number of the last view that may need the data, to pass to <see cref="IsNeeded"/>.</returns>
    public long Retire(long diskBytes, long oldestRevision = 0)
    {
        Interlocked.MemoryBarrier();
        if (HasRevocable && _views.Any(pair => (pair.Value.Options & ViewOptions.Revocable) != 0 && MayShow(pair.Value, oldestRevision)))
            Interlocked.Add(ref _retiredDiskBytes, diskBytes);
        return Volatile.Read(ref _lastNumber);
    }
#pragma warning restore RS0030

    /// <summary>Returns true if an open view may still need retired data.</summary>
    /// <param name="lastViewNumber">The number that <see cref="Retire"/> returned.</param>
    /// <param name="oldestRevision">
    /// The oldest revision among the retired versions. A view of an older state does not need them, so values that are written and overwritten during a backup
    /// do not accumulate.
    /// </param>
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
